import { closeSync, openSync, readSync } from 'node:fs';
import { reasonOf } from '../../base/file-error.ts';
import { decodeText, NOT_UTF8, tryDecodeUtf8 } from './encoding.ts';
import { ContentError } from './problem.ts';

const PEM_START = '-----BEGIN';
const FILE_BYTES_MAX = 256 * 1024 * 1024;
const CHUNK_BYTES = 64 * 1024;

/** A file that a setting or a flag names cannot be used. The message names the setting, the file and the cause. */
export class FileError extends Error {
  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'FileError';
  }
}

function readBytes(setting: string, path: string): Buffer {
  let bytes: Buffer | undefined;
  try {
    bytes = readBounded(path);
  } catch (error) {
    // In a container or under systemd, the process is rarely the user who wrote the file.
    const user = (error as NodeJS.ErrnoException).code === 'EACCES' ? process.getuid?.() : undefined;
    const advice =
      user === undefined ? '' : `. Polymq runs as user ${user}, so give the file and its folder to that user`;
    throw new FileError(`${setting}: ${path} cannot be read: ${reasonOf(error)}${advice}`, { cause: error });
  }
  if (bytes !== undefined) return bytes;
  throw new FileError(
    `${setting}: ${path} is larger than ${FILE_BYTES_MAX} bytes. Check that it is the right file`,
  );
}

/** Undefined if the file is too large. It is read in chunks, because a pipe or a device has no size and may never end. */
function readBounded(path: string): Buffer | undefined {
  const file = openSync(path, 'r');
  try {
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    const chunks: Buffer[] = [];
    for (let total = 0; total <= FILE_BYTES_MAX;) {
      const count = readSync(file, chunk);
      if (count === 0) return Buffer.concat(chunks);
      chunks.push(Buffer.from(chunk.subarray(0, count)));
      total += count;
    }
    return undefined;
  } finally {
    closeSync(file);
  }
}

/** The text of the file that `setting` names, which must be UTF-8. Throws FileError. */
export function readTextFile(setting: string, path: string): string {
  const bytes = readBytes(setting, path);
  try {
    return decodeText(bytes);
  } catch (error) {
    if (!(error instanceof ContentError)) throw error;
    throw new FileError(`${setting}: ${error.inFile(path)}`, { cause: error });
  }
}

/** A token, a seed or a credentials file, without the white space around it and around its lines. Throws FileError. */
export function readCredentialFile(setting: string, path: string): string {
  const text = trimLines(readTextFile(setting, path)).trim();
  if (text === '') throw emptyFile(setting, path);
  return text;
}

/** The certificates or the key in a PEM file. Throws FileError. */
export function readPemFile(setting: string, path: string): string {
  const advice = 'Convert DER or PKCS #12 files with openssl';
  const bytes = readBytes(setting, path);
  let text: string;
  try {
    text = decodeText(bytes);
  } catch (error) {
    if (!(error instanceof ContentError)) throw error;
    throw new FileError(`${setting}: ${path} is not in PEM format: ${error.message}. ${advice}`, {
      cause: error,
    });
  }
  if (text.trim() === '') throw emptyFile(setting, path);
  const pem = pemIn(text);
  if (pem !== undefined) return pem;
  throw new FileError(`${setting}: ${path} is not in PEM format: it has no "${PEM_START}" line. ${advice}`);
}

/** PEM text that may be indented, base64-encoded, or on one line with `\n` for its line breaks. Undefined: it is not PEM. */
export function pemIn(text: string): string | undefined {
  const plain = text.includes(PEM_START) ? text : tryDecodeUtf8(Buffer.from(text, 'base64'));
  if (plain?.includes(PEM_START) !== true) return undefined;
  return trimLines(plain.replace(/(?:\\r)?\\n/g, '\n'));
}

/**
 * The text of a UTF-8 file without the white space around it, or the bytes of any other file as they are. A text in another encoding cannot be
 * told from a binary secret, so such a file comes with a warning. Throws FileError.
 */
export function readSharedSecretFile(
  setting: string,
  path: string,
): { readonly secret: Buffer; readonly warning?: string } {
  const bytes = readBytes(setting, path);
  const text = tryDecodeUtf8(bytes)?.trim();
  if (text === '') throw emptyFile(setting, path);
  if (text !== undefined) return { secret: Buffer.from(text) };
  return {
    secret: bytes,
    warning: `${setting}: all ${bytes.length} bytes of ${path} are taken as a binary secret. If it should hold a text, tokens will be refused: ${NOT_UTF8}`,
  };
}

export function emptyFile(setting: string, path: string): FileError {
  return new FileError(
    `${setting}: ${path} is empty. Check the command or the mount that should have filled it`,
  );
}

function trimLines(text: string): string {
  return text
    .split('\n')
    .map((line) => line.trim())
    .join('\n');
}
