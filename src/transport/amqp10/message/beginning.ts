import { CODES } from '../types/composite.ts';
import { Decoder } from '../types/decoder.ts';
import { AmqpError } from '../types/errors.ts';
import { readProperties } from './read.ts';
import { readDescriptor } from './sections.ts';

/** The bytes of a string's or a binary value's format code and length, by that code. */
const HEAD_BYTES: Readonly<Record<number, number>> = { 0xa0: 2, 0xa1: 2, 0xb0: 5, 0xb1: 5 };

/** The address and the start of the body of a message that may be cut short or malformed, as far as they can be read. */
export function readBeginning(bytes: Buffer): { readonly to: string | undefined; readonly body: Buffer } {
  const decoder = new Decoder(bytes);
  let to: string | undefined;
  try {
    while (decoder.offset < bytes.length) {
      const start = decoder.offset;
      const code = readDescriptor(decoder) ?? CODES.data;
      if (code >= CODES.data)
        return { to, body: bytes.subarray(decoder.offset + (HEAD_BYTES[bytes[decoder.offset] ?? 0] ?? 0)) };
      decoder.skip();
      if (code === CODES.properties) ({ to } = readProperties(bytes.subarray(start, decoder.offset)));
    }
  } catch (caught) {
    if (!(caught instanceof AmqpError)) throw caught;
  }
  return { to, body: bytes.subarray(0, 0) };
}
