/** Flow, transfer and disposition. They come with every message, so they are read and written without building values. */
import { ACCEPTED, readState, stateValue, type DeliveryState } from '../delivery-state.ts';
import { asUint, CODES } from '../types/composite.ts';
import { Decoder } from '../types/decoder.ts';
import type { Encoder } from '../types/encoder.ts';
import { decodeError } from '../types/errors.ts';
import { as, type Value } from '../types/value.ts';

const NULL_CODE = 0x40;
/** The four bytes of the outcome `accepted`. */
const ACCEPTED_BYTES = 0x00_53_24_45;

export interface SessionFlow {
  readonly nextIncomingId: number | undefined;
  readonly incomingWindow: number;
  readonly nextOutgoingId: number;
  readonly outgoingWindow: number;
}

export interface LinkFlow {
  readonly handle: number;
  readonly deliveryCount: number | undefined;
  readonly credit: number | undefined;
  readonly drain: boolean;
}

export interface Flow extends SessionFlow {
  readonly link: LinkFlow | undefined;
  readonly echo: boolean;
}

export interface Transfer {
  readonly handle: number;
  readonly deliveryId: number | undefined;
  readonly format: number | undefined;
  readonly isSettled: boolean;
  readonly more: boolean;
  readonly state: DeliveryState | undefined;
  readonly isAborted: boolean;
  readonly payload: Buffer;
}

export interface Disposition {
  /** Whether it comes from the receiver of the deliveries. */
  readonly isReceiver: boolean;
  readonly first: number;
  last: number;
  readonly isSettled: boolean;
  readonly state: DeliveryState | undefined;
}

/** Reads the fields of a frame's list in order. Fields after the last one are absent. */
export class FieldReader extends Decoder {
  #left = 0;

  beginList(): void {
    const code = this.byte();
    if (code !== 0x45 && code !== 0xc0 && code !== 0xd0) throw decodeError('A performative must be a list');
    const size = code === 0x45 ? 0 : code === 0xc0 ? this.byte() : this.uint32();
    const start = this.take(size);
    this.end = this.offset;
    this.offset = start;
    if (code !== 0x45) this.#left = code === 0xc0 ? this.byte() : this.uint32();
  }

  uint(): number | undefined {
    const code = this.#nextCode();
    if (code === NULL_CODE) return undefined;
    if (code === 0x43) return 0;
    if (code === 0x52) return this.byte();
    return code === 0x70 ? this.uint32() : this.#slowly(asUint);
  }

  requiredUint(name: string): number {
    const value = this.uint();
    if (value === undefined) throw decodeError(`The field ${name} is mandatory`);
    return value;
  }

  flag(): boolean {
    const code = this.#nextCode();
    return code === 0x41 || (code !== 0x42 && code !== NULL_CODE && this.#slowly(as.boolean));
  }

  state(): DeliveryState | undefined {
    if (this.#nextCode() === NULL_CODE) return undefined;
    const start = this.offset - 1;
    if (start + 4 > this.end || this.bytes.readUInt32BE(start) !== ACCEPTED_BYTES)
      return this.#slowly(readState);
    this.take(3);
    return ACCEPTED;
  }

  skipField(): void {
    if (this.#nextCode() === NULL_CODE) return;
    this.offset--;
    this.skip();
  }

  #nextCode(): number {
    return this.#left-- > 0 ? this.byte() : NULL_CODE;
  }

  /** Reads the field whose format code has just been taken as a whole value. */
  #slowly<Result>(access: (value: Value) => Result | undefined): Result {
    this.offset--;
    const value = this.value();
    const result = access(value);
    if (result === undefined) throw decodeError(`A field of a performative cannot be this ${value.type}`);
    return result;
  }
}

export function readFlow(fields: FieldReader): Flow {
  fields.beginList();
  const nextIncomingId = fields.uint();
  const incomingWindow = fields.requiredUint('incoming-window');
  const nextOutgoingId = fields.requiredUint('next-outgoing-id');
  const outgoingWindow = fields.requiredUint('outgoing-window');
  const handle = fields.uint();
  const deliveryCount = fields.uint();
  const credit = fields.uint();
  fields.skipField(); // available
  const drain = fields.flag();
  const link = handle === undefined ? undefined : { handle, deliveryCount, credit, drain };
  return { nextIncomingId, incomingWindow, nextOutgoingId, outgoingWindow, link, echo: fields.flag() };
}

export function readTransfer(fields: FieldReader): Transfer {
  fields.beginList();
  const handle = fields.requiredUint('handle');
  const deliveryId = fields.uint();
  fields.skipField(); // delivery-tag
  const format = fields.uint();
  const isSettled = fields.flag();
  const more = fields.flag();
  fields.skipField(); // rcv-settle-mode
  const state = fields.state();
  fields.skipField(); // resume
  const isAborted = fields.flag();
  const payload = fields.bytes.subarray(fields.end);
  return { handle, deliveryId, format, isSettled, more, state, isAborted, payload };
}

export function readDisposition(fields: FieldReader): Disposition {
  fields.beginList();
  const isReceiver = fields.flag();
  const first = fields.requiredUint('first');
  return { isReceiver, first, last: fields.uint() ?? first, isSettled: fields.flag(), state: fields.state() };
}

/** Some clients read the fields of these three by position without checking the count, so none is left out. */
function endList(encoder: Encoder, start: number, written: number, count: number): void {
  for (let index = written; index < count; index++) encoder.byte(NULL_CODE);
  encoder.endCompound(start, count);
}

export function writeFlow(encoder: Encoder, session: SessionFlow, link: LinkFlow | undefined): void {
  encoder.descriptor(CODES.flow);
  const start = encoder.beginList();
  encoder.uint(session.nextIncomingId ?? 0);
  encoder.uint(session.incomingWindow);
  encoder.uint(session.nextOutgoingId);
  encoder.uint(session.outgoingWindow);
  if (link !== undefined) {
    encoder.uint(link.handle);
    encoder.uint(link.deliveryCount ?? 0);
    encoder.uint(link.credit ?? 0);
    encoder.byte(NULL_CODE);
    encoder.boolean(link.drain);
  }
  endList(encoder, start, link === undefined ? 4 : 9, 11);
}

export interface TransferHead {
  readonly handle: number;
  readonly id: number;
  readonly tag: Buffer;
  readonly format: number;
  readonly isSettled: boolean;
}

/** Writes a transfer whose `more` is false, and returns the offset of that field's one byte. */
export function writeTransfer(encoder: Encoder, head: TransferHead): number {
  encoder.descriptor(CODES.transfer);
  const start = encoder.beginList();
  encoder.uint(head.handle);
  encoder.uint(head.id);
  encoder.binary(head.tag);
  encoder.uint(head.format);
  encoder.boolean(head.isSettled);
  encoder.boolean(false);
  endList(encoder, start, 6, 11);
  return encoder.length - 6;
}

export function writeDisposition(encoder: Encoder, disposition: Disposition): void {
  const { isReceiver, first, last, isSettled, state } = disposition;
  encoder.descriptor(CODES.disposition);
  const start = encoder.beginList();
  encoder.boolean(isReceiver);
  encoder.uint(first);
  encoder.uint(last);
  encoder.boolean(isSettled);
  if (state === undefined) encoder.byte(NULL_CODE);
  else if (state.kind !== 'accepted') encoder.value(stateValue(state));
  else {
    const at = encoder.reserve(4);
    encoder.bytes.writeUInt32BE(ACCEPTED_BYTES, at);
  }
  endList(encoder, start, 5, 6);
}
