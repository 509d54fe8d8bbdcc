// The forms in which KubeMQ and its operator write values.
import { resolve } from 'node:path';
import { NOT_UTF8, tryDecodeUtf8 } from '../../input/files/encoding.ts';
import { fromBase64 } from '../../base/base64.ts';
import { tryJson } from '../../input/files/json.ts';
import { ContentError } from '../../input/files/problem.ts';
import { FileError, readTextFile } from '../../input/files/read-file.ts';
import { asBoolean, asNumber } from '../../input/files/scalars.ts';
import type { Environment } from '../../input/files/variables.ts';
import { isTable } from '../../input/schemas/read.ts';

const LOG_LEVELS: ReadonlyMap<string, string> = new Map([
  ['trace', 'debug'],
  ['fatal', 'error'],
  ...['debug', 'debug', 'info', 'warn', 'error', 'error'].map((level, at) => [String(at), level] as const),
]);

/** The sections of KubeMQ's file that can guard a port, in YAML, TOML or JSON. */
const GUARDING_SECTION = /(^\[{0,2}|")(api|authentication|authorization|connectors|security)"? *[\].:]/im;

/** Undefined unless the text is base64, which may be wrapped. */
function bytesInBase64(text: string): Buffer | undefined {
  return fromBase64(text.trim().replace(/[\r\n]/g, ''));
}

/** Undefined unless the text is base64. Throws ContentError if that holds anything but UTF-8 text. */
export function decodeBase64(text: string): string | undefined {
  const bytes = bytesInBase64(text);
  if (bytes === undefined) return undefined;
  const decoded = tryDecodeUtf8(bytes);
  if (decoded === undefined) throw new ContentError(`is base64, but ${NOT_UTF8}`);
  return decoded;
}

function decodeJson(text: string): unknown {
  const data = tryJson((decodeBase64(text) ?? text).trim());
  if (data === undefined) throw new ContentError('is neither JSON nor JSON in base64');
  return data;
}

/** Go matches the keys of JSON in any letter case. */
function readField(data: unknown, name: string): string {
  const entries = isTable(data) ? Object.entries(data) : [];
  const value = entries.findLast(([key]) => key.toLowerCase() === name.toLowerCase())?.[1];
  if (typeof value !== 'string' || value === '') throw new ContentError(`lacks the text field ${name}`);
  return value;
}

export function convertAwsCredentials(text: string): unknown {
  const entries = [decodeJson(text)].flat();
  if (entries.length === 0) throw new ContentError('lists no key, which would admit everyone');
  return entries.map((entry) => ({
    accessKeyId: readField(entry, 'accessKeyId'),
    secretAccessKey: readField(entry, 'secretAccessKey'),
  }));
}

export function convertKafkaUser(_: string, environment: Environment): unknown {
  const name = environment['CONNECTORS_KAFKA_DEFAULT_USER'] ?? '';
  const password = environment['CONNECTORS_KAFKA_DEFAULT_PASS'] ?? '';
  if (name === '' || password === '')
    throw new ContentError('needs both CONNECTORS_KAFKA_DEFAULT_USER and CONNECTORS_KAFKA_DEFAULT_PASS');
  return [{ name, password }];
}

export function oidcField(name: string): (text: string, environment: Environment) => string | undefined {
  return (text, environment) =>
    asBoolean(environment['AUTHENTICATION_ENABLE']) === false ? undefined : readField(decodeJson(text), name);
}

export function convertLogLevel(text: string): string | undefined {
  return LOG_LEVELS.get(text.trim().toLowerCase());
}

export function convertEngine(text: string): string | undefined {
  return /^(legacy|next|auto)$/i.test(text.trim()) ? 'disk' : undefined;
}

export function minutesToMs(text: string): unknown {
  const minutes = asNumber(text);
  return minutes === undefined ? text : minutes * 60_000;
}

/** For a limit that 0 turns off in KubeMQ, and that is always on in Polymq. */
export function zeroAs(limit: number): { convert: (text: string) => unknown; note: string } {
  return {
    convert: (text) => (asNumber(text) === 0 ? limit : text),
    note: `0 becomes ${limit}.`,
  };
}

/** Whether `CONFIG` holds or names a file that could guard one of KubeMQ's ports. Other programs use that variable too. */
export function isGuardingFile(text: string, ownFiles: readonly string[]): boolean {
  if (!/\.(ya?ml|toml)$/i.test(text))
    return GUARDING_SECTION.test((bytesInBase64(text)?.toString() ?? text).trim());
  if (ownFiles.some((file) => resolve(file) === resolve(text))) return false;
  try {
    return GUARDING_SECTION.test(readTextFile('CONFIG', text));
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    // Nothing is known about a file that is no longer mounted, or that only KubeMQ's user may read.
    return true;
  }
}

/** For `GRPC_SECURITY_CERT_FILE` and the like, which count only if the `TLS_MODE` beside them turns TLS on. */
export function fileIfTls(text: string, environment: Environment, name: string): string | undefined {
  return isTlsOff(environment[name.replace(/(CERT|KEY)_FILE$/, 'TLS_MODE')] ?? '') ? undefined : text;
}

export function isTlsOff(mode: string): boolean {
  return /^(none)?$/i.test(mode.trim());
}
