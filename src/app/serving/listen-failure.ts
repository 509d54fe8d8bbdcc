import { portSettings } from './listeners.ts';
import type { Config } from '../settings.ts';

/** Most errors to examine in a chain of causes. */
const CAUSES_MAX = 8;

interface SystemError extends NodeJS.ErrnoException {
  readonly port?: number;
  readonly hostname?: string;
}

/**
 * If `error` was caused by a port that could not be opened, replaces the system's words in its message with the cause and the
 * setting to change. Returns the same error, so its class and its `code` stay.
 */
export function explainListenFailure<T>(error: T, config: Config): T {
  if (!(error instanceof Error)) return error;
  let cause: unknown = error;
  for (let depth = 0; depth < CAUSES_MAX && cause instanceof Error; depth++, cause = cause.cause) {
    const explanation = explanationOf(cause, config);
    if (explanation === undefined) continue;
    error.message = error.message.replace(cause.message, () => explanation);
    break;
  }
  return error;
}

function explanationOf(
  { syscall, code = '', port, hostname }: SystemError,
  config: Config,
): string | undefined {
  const { host } = config;
  const changeHost =
    'Set POLYMQ_HOST (--host) to an address of this machine, such as 127.0.0.1, or to 0.0.0.0 for all';
  if (syscall === 'getaddrinfo' && hostname === host)
    return `the host name ${host} cannot be resolved (${code}). ${changeHost}`;
  if (syscall !== 'listen') return undefined;
  if (['EADDRNOTAVAIL', 'EAFNOSUPPORT', 'EINVAL'].includes(code))
    return `the address ${host} is not available on this machine (${code}). ${changeHost}`;
  const variable = portSettings(config).find((one) => one.port === port)?.setting;
  if (variable === undefined) return undefined;
  const setting = `${variable} (--${variable.toLowerCase().replaceAll('_', '-')})`;
  if (code === 'EADDRINUSE')
    return `port ${port} on ${host} is already in use (${code}). Stop the program that uses it, or set ${setting} to another port`;
  if (code === 'EACCES' || code === 'EPERM')
    return `no permission to listen on port ${port} (${code}): ports below 1024 need privileges, and Windows reserves some others. Set ${setting} to another port`;
  return `cannot listen on port ${port} of ${host} (${code}). Check POLYMQ_HOST and ${setting}`;
}
