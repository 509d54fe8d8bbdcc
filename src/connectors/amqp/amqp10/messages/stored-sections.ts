/**
 * How a message that was sent over AMQP 1.0 keeps its sections beside its body. The stored bytes are:
 *
 * - the number of pieces of the body, and the length of the message annotations, in four bytes each;
 * - for each piece, its offset in the rest and its length, in four bytes each;
 * - the message annotations;
 * - the rest: the bare message and the footer, with the pieces cut out.
 *
 * A piece is the content of a data section, that of a string or binary value, or the whole of any other body.
 */
import { readDescriptor, type Sections } from '../../../../transport/amqp10/message/sections.ts';
import { Decoder } from '../../../../transport/amqp10/types/decoder.ts';
import { ENCODED_BODY, plainValueOf } from '../../mapping/value-bodies.ts';

const HEAD_BYTES = 8;
const PIECE_BYTES = 8;
const EMPTY = Buffer.alloc(0);
/** The bytes of a binary value's format code and length, by that code. A null has only its code. */
const BINARY_HEAD_BYTES: Readonly<Record<number, number>> = { 0xa0: 2, 0xb0: 5 };

/** The start and end of each data section's content. */
function dataPieces(body: Buffer): (readonly [start: number, end: number])[] {
  const pieces: (readonly [number, number])[] = [];
  for (const decoder = new Decoder(body); decoder.offset < body.length;) {
    readDescriptor(decoder);
    const start = decoder.offset + (BINARY_HEAD_BYTES[body[decoder.offset] ?? 0] ?? 1);
    decoder.skip();
    pieces.push([start, decoder.offset]);
  }
  return pieces;
}

function valueIn({ body = EMPTY, bodyKind }: Sections): ReturnType<typeof plainValueOf> {
  if (bodyKind !== 'value') return undefined;
  const decoder = new Decoder(body);
  readDescriptor(decoder);
  return plainValueOf(body.subarray(decoder.offset));
}

interface Separated {
  readonly body: Buffer;
  /** The `type` of AMQP 0-9-1 that says what the body is. Undefined for data sections. */
  readonly bodyType: string | undefined;
  readonly sections: Buffer;
}

/** Separates a message into the body that all protocols see, and everything else that its AMQP 1.0 receivers get. */
export function separate(message: Sections): Separated {
  const { messageAnnotations = EMPTY, properties = EMPTY, applicationProperties = EMPTY } = message;
  const { body = EMPTY, footer = EMPTY } = message;
  const value = valueIn(message);
  const bodyType = message.bodyKind === 'data' ? undefined : (value?.type ?? ENCODED_BODY);
  const pieces =
    bodyType === undefined
      ? dataPieces(body)
      : [[body.length - (value?.bytes ?? body).length, body.length] as const];
  const contents = pieces.map(([start, end]) => body.subarray(start, end));
  const content = contents.length === 1 ? (contents[0] as Buffer) : Buffer.concat(contents);
  const restAt = HEAD_BYTES + pieces.length * PIECE_BYTES + messageAnnotations.length;
  const aroundBytes = properties.length + applicationProperties.length + footer.length;
  const sections = Buffer.allocUnsafe(restAt + aroundBytes + body.length - content.length);
  sections.writeUInt32BE(pieces.length, 0);
  sections.writeUInt32BE(messageAnnotations.length, 4);
  sections.set(messageAnnotations, restAt - messageAnnotations.length);
  sections.set(properties, restAt);
  sections.set(applicationProperties, restAt + properties.length);
  let at = restAt + properties.length + applicationProperties.length;
  let tableAt = HEAD_BYTES;
  let copied = 0;
  for (const [start, end] of pieces) {
    at += body.copy(sections, at, copied, start);
    tableAt = sections.writeUInt32BE(end - start, sections.writeUInt32BE(at - restAt, tableAt));
    copied = end;
  }
  sections.set(footer, at);
  return { body: content, bodyType, sections };
}

export interface Joined {
  /** The encoded section, which is empty if the message had none. */
  readonly annotations: Buffer;
  /** The bare message and the footer as they were sent, in pieces. */
  readonly rest: Buffer[];
}

export function join(stored: Uint8Array, content: Buffer): Joined {
  const sections = Buffer.from(stored.buffer, stored.byteOffset, stored.length);
  const annotationsAt = HEAD_BYTES + sections.readUInt32BE(0) * PIECE_BYTES;
  const restAt = annotationsAt + sections.readUInt32BE(4);
  const rest: Buffer[] = [];
  let at = restAt;
  let taken = 0;
  for (let tableAt = HEAD_BYTES; tableAt < annotationsAt; tableAt += PIECE_BYTES) {
    const offset = restAt + sections.readUInt32BE(tableAt);
    const length = sections.readUInt32BE(tableAt + 4);
    if (offset > at) rest.push(sections.subarray(at, offset));
    if (length > 0) rest.push(length === content.length ? content : content.subarray(taken, taken + length));
    at = offset;
    taken += length;
  }
  if (at < sections.length) rest.push(sections.subarray(at));
  return { annotations: restAt === annotationsAt ? EMPTY : sections.subarray(annotationsAt, restAt), rest };
}

/** The encoded message annotations, which are empty if the message has none. */
export function annotationsIn(stored: Uint8Array): Buffer {
  return join(stored, EMPTY).annotations;
}

/** The stored sections with other encoded message annotations. */
export function withAnnotations(stored: Uint8Array, annotations: Buffer): Buffer {
  const before = Buffer.from(stored.buffer, stored.byteOffset, stored.length);
  const at = HEAD_BYTES + before.readUInt32BE(0) * PIECE_BYTES;
  const sections = Buffer.concat([
    before.subarray(0, at),
    annotations,
    before.subarray(at + before.readUInt32BE(4)),
  ]);
  sections.writeUInt32BE(annotations.length, 4);
  return sections;
}
