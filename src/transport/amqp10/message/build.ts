import { CODES } from '../types/composite.ts';
import { Encoder } from '../types/encoder.ts';
import { of, type FieldsInput, type Value } from '../types/value.ts';
import type { Body, Header, Properties } from './read.ts';
import { writeHeader, writeProperties } from './write.ts';

/** A buffer is an encoded section as `splitMessage` gives it, and is used byte for byte. */
export interface MessageParts {
  readonly header?: Buffer | Header | undefined;
  readonly deliveryAnnotations?: Buffer | FieldsInput | undefined;
  readonly messageAnnotations?: Buffer | FieldsInput | undefined;
  readonly properties?: Buffer | Properties | undefined;
  readonly applicationProperties?: Buffer | FieldsInput | undefined;
  /** A buffer may hold any sections that follow the ones above. To send a stored bare message, pass it here. */
  readonly body?: Buffer | Body | undefined;
  readonly footer?: Buffer | FieldsInput | undefined;
}

/** Collects the pieces of a message. New sections that follow each other share one piece. */
class Pieces {
  readonly #pieces: Buffer[] = [];
  readonly #encoder = new Encoder();
  #takenBytes = 0;

  add<Part>(part: Buffer | Part | undefined, write: (encoder: Encoder, part: Part) => void): void {
    if (Buffer.isBuffer(part)) this.#raw(part);
    else if (part !== undefined) write(this.#encoder, part);
  }

  addBody(body: Buffer | Body | undefined): void {
    if (body === undefined) return;
    if (Buffer.isBuffer(body)) this.#raw(body);
    else if (body.kind === 'value') this.#section(CODES.amqpValue, body.value);
    else if (body.kind === 'data') for (const data of body.data) this.#section(CODES.data, of.binary(data));
    else for (const items of body.sequences) this.#section(CODES.amqpSequence, of.list(items));
  }

  finish(): Buffer[] {
    const { bytes, length } = this.#encoder;
    if (length > this.#takenBytes) this.#pieces.push(bytes.subarray(this.#takenBytes, length));
    this.#takenBytes = length;
    return this.#pieces;
  }

  #section(code: number, value: Value): void {
    this.#encoder.descriptor(code);
    this.#encoder.value(value);
  }

  #raw(bytes: Buffer): void {
    this.finish().push(bytes);
  }
}

/** The encoded message in pieces, which `OutgoingLink.send` takes. Encoded sections are not copied. */
export function messagePieces(parts: MessageParts): Buffer[] {
  const pieces = new Pieces();
  const addMap = (part: Buffer | FieldsInput | undefined, code: number, mapOf = of.symbolMap): void =>
    pieces.add<FieldsInput>(part, (encoder, fields) => encoder.value(of.described(code, mapOf(fields))));
  pieces.add(parts.header, writeHeader);
  addMap(parts.deliveryAnnotations, CODES.deliveryAnnotations);
  addMap(parts.messageAnnotations, CODES.messageAnnotations);
  pieces.add(parts.properties, writeProperties);
  addMap(parts.applicationProperties, CODES.applicationProperties, of.stringMap);
  pieces.addBody(parts.body);
  addMap(parts.footer, CODES.footer);
  return pieces.finish();
}

/** The encoded message in one new buffer. */
export function encodeMessage(parts: MessageParts): Buffer {
  return Buffer.concat(messagePieces(parts));
}
