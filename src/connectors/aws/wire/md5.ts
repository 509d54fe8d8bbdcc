import { hash } from 'node:crypto';
import { MD5_CHARS, md5OfAll } from '../../../base/hash/md5.js';

/** MD5 of bytes or of UTF-8 text, 32 hexadecimal digits. */
export function md5Hex(data: string | Uint8Array): string {
  return hash('md5', data, 'hex');
}

/** The same of many bodies, each at its place; quicker than one after the other. */
export function md5HexOfAll(bodies: readonly Uint8Array[]): readonly string[] {
  const digits = md5OfAll(bodies).toString('latin1');
  return bodies.map((_, i) => digits.slice(i * MD5_CHARS, (i + 1) * MD5_CHARS));
}
