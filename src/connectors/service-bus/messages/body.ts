/** A message's body as the core stores it, which is what clients of other protocols read. */
import { isUtf8 } from 'node:buffer';
import { readBody } from '../../../transport/amqp10/message/read.ts';
import { readDescriptor, splitMessage, type Sections } from '../../../transport/amqp10/message/sections.ts';
import { CODES } from '../../../transport/amqp10/types/composite.ts';
import { Decoder } from '../../../transport/amqp10/types/decoder.ts';

/**
 * `data` is the content of a single data section, and `string` and `binary` are that of an AMQP value. Any other body has no plain
 * form, and is kept as its encoded `sections`. A form is stored as its index in this list.
 */
export const BODY_FORMS = ['data', 'string', 'binary', 'sections'] as const;

export interface StoredBody {
  readonly form: (typeof BODY_FORMS)[number];
  readonly bytes: Buffer;
}

/** The narrow format codes. The wide ones, with a size of four bytes, are 0x10 higher. */
const BINARY = 0xa0;
const STRING = 0xa1;
const WIDE = 0x10;
const NO_BYTES = Buffer.alloc(0);

/** Throws a decode error for a body that a receiver could not read. */
export function storedBodyOf(sections: Pick<Sections, 'body' | 'bodyKind'>): StoredBody {
  const { body = NO_BYTES, bodyKind } = sections;
  if (bodyKind === 'data' || bodyKind === 'value') {
    const decoder = new Decoder(body);
    readDescriptor(decoder);
    const code = decoder.byte();
    const type = code & ~WIDE;
    if (type === BINARY || type === STRING) {
      const size = code === type ? decoder.byte() : decoder.uint32();
      const bytes = body.subarray(decoder.offset);
      if (size === bytes.length && type === BINARY)
        return { form: bodyKind === 'data' ? 'data' : 'binary', bytes };
      if (size === bytes.length && isUtf8(bytes)) return { form: 'string', bytes };
    }
  }
  readBody(sections);
  return { form: 'sections', bytes: body };
}

/** An operator can replace a stored message's bytes, which may then no longer fit their form. They are sent as data. */
function formOf({ form, bytes }: StoredBody): StoredBody['form'] {
  if (form === 'string') return isUtf8(bytes) ? form : 'data';
  if (form !== 'sections') return form;
  try {
    return (splitMessage(bytes).body?.length ?? 0) === bytes.length ? form : 'data';
  } catch {
    return 'data';
  }
}

/** The encoded body sections. The content is not copied. */
export function bodyPieces(body: StoredBody): readonly Buffer[] {
  const { bytes } = body;
  const form = formOf(body);
  if (form === 'sections') return [bytes];
  const isWide = bytes.length > 0xff;
  const head = Buffer.allocUnsafe(isWide ? 8 : 5);
  head.writeUInt16BE(0x0053, 0);
  head[2] = form === 'data' ? CODES.data : CODES.amqpValue;
  head[3] = (form === 'string' ? STRING : BINARY) + (isWide ? WIDE : 0);
  head.writeUIntBE(bytes.length, 4, head.length - 4);
  return [head, bytes];
}
