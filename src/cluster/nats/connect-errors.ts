// Tells a NATS server that is not there yet from one that will never accept this node's settings.
import { connect } from 'node:tls';
import { ConnectionError, TimeoutError } from '@nats-io/transport-node';

const NETWORK_CODES: ReadonlySet<unknown> = new Set([
  'EADDRNOTAVAIL',
  'EAI_AGAIN',
  'EAI_FAIL',
  'ECONNABORTED',
  'ECONNREFUSED',
  'ECONNRESET',
  'EHOSTDOWN',
  'EHOSTUNREACH',
  'ENETDOWN',
  'ENETUNREACH',
  'ENODATA',
  'ENOTFOUND',
  'EPIPE',
  'ETIMEDOUT',
]);

/** Whether an attempt failed because nothing answered, as opposed to an answer that refuses the login or breaks TLS. */
export function isNetworkProblem(error: unknown): boolean {
  if (!(error instanceof Error)) return error === undefined;
  const { code } = error as NodeJS.ErrnoException;
  if (typeof code === 'string') return NETWORK_CODES.has(code);
  if (error.cause !== undefined) return isNetworkProblem(error.cause);
  return error instanceof ConnectionError || error instanceof TimeoutError;
}

/** Whether a server that sent no greeting answers a TLS handshake. A frozen server and one with `handshake_first` are equally silent. */
export function expectsTlsFirst(host: string, port: number, timeoutMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    // Nothing is sent, and an invalid certificate is an answer too.
    const socket = connect({ host, port, timeout: timeoutMs });
    const end = (hasAnswered: boolean): void => {
      socket.destroy();
      resolve(hasAnswered);
    };
    socket.on('secureConnect', () => end(true)).on('timeout', () => end(false));
    // A server that has woken up meanwhile sends its greeting in plaintext.
    socket.on('error', (error: Error) => end(!isNetworkProblem(error) && !isPlaintextAnswer(error.message)));
  });
}

/** Whether OpenSSL's error says that the server answered a TLS handshake in plaintext. */
export function isPlaintextAnswer(reason: string): boolean {
  return reason.includes('wrong version number');
}
