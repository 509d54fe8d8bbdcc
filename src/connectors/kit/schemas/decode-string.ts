import { isUtf8 } from 'node:buffer';
import { SchemaError } from './schema-error.ts';

/** Throws `SchemaError` where `toString` would replace bytes. */
export function decodeString(bytes: Buffer): string {
  const text = bytes.toString();
  if (text.includes('\ufffd') && !isUtf8(bytes)) throw new SchemaError('a string is not valid UTF-8');
  return text;
}
