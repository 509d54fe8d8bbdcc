import { GrowingBuffer } from '../../../base/growing-buffer.ts';
import { Fields } from './fields.ts';
import { NO_BYTES } from './packets.ts';
import { malformed, MqttError, REASON } from './reasons.ts';

export class PacketTooLarge extends MqttError {
  /** What has arrived of the packet after its fixed header. */
  readonly beginning: Fields;

  constructor(bytes: number, bytesMax: number, beginning: Fields) {
    super(REASON.packetTooLarge, `The packet has ${bytes} bytes, which exceeds the limit of ${bytesMax}`);
    this.beginning = beginning;
  }
}

/** The offset after the packet that begins at `from`, which must be whole and valid. */
export function packetEnd(bytes: Buffer, from: number): number {
  let at = from + 1;
  let length = 0;
  for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
    byte = bytes[at++] as number;
    length |= (byte & 0x7f) << shift;
  }
  return at + length;
}

/** Splits a stream into packets. A packet that arrives in one chunk is not copied. */
export class Framer {
  /** Of a whole packet. It is checked as soon as the fixed header has arrived. */
  bytesMax: number;
  /** MQTT 5 forbids a length that has more bytes than it needs. */
  needsShortestLength = false;
  /** The first byte of the packet that `next` has last looked at; 0 before that. */
  first = 0;
  #chunk = NO_BYTES;
  #at = 0;
  #partial: GrowingBuffer | undefined;
  #partialBytes = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** The bytes that `next` has not returned yet. */
  get heldBytes(): number {
    return this.#chunk.length - this.#at + (this.#partial?.length ?? 0);
  }

  /** The packet type of the next packet, if its first byte has arrived and `next` has not looked at it. */
  get nextType(): number | undefined {
    const first = this.#partial === undefined ? this.#chunk[this.#at] : undefined;
    return first === undefined ? undefined : first >> 4;
  }

  push(chunk: Buffer): void {
    const isUsedUp = this.#at === this.#chunk.length;
    this.#chunk = isUsedUp ? chunk : Buffer.concat([this.#chunk.subarray(this.#at), chunk]);
    this.#at = 0;
  }

  /** The next packet after its fixed header, or undefined if it is not complete. Throws MqttError. */
  next(): Fields | undefined {
    if (this.#partial !== undefined) return this.#continue(this.#partial);
    const chunk = this.#chunk;
    const from = this.#at;
    if (from === chunk.length) return this.#keep(NO_BYTES);
    this.first = chunk[from] as number;
    let at = from + 1;
    let length = 0;
    for (let shift = 0; ; shift += 7) {
      if (shift === 28) throw malformed('The remaining length has more than four bytes');
      if (at === chunk.length) return this.#keep(Buffer.from(chunk.subarray(from)));
      const byte = chunk[at++] as number;
      if (byte === 0 && shift > 0 && this.needsShortestLength)
        throw malformed('The remaining length has more bytes than it needs');
      length |= (byte & 0x7f) << shift;
      if (byte < 0x80) break;
    }
    const end = at + length;
    if (end - from > this.bytesMax)
      throw new PacketTooLarge(end - from, this.bytesMax, new Fields(chunk, at, Math.min(end, chunk.length)));
    if (end <= chunk.length) {
      this.#at = end;
      return new Fields(chunk, at, end);
    }
    this.#at = at;
    this.#partialBytes = length;
    return this.#continue((this.#partial = new GrowingBuffer(length)));
  }

  #continue(partial: GrowingBuffer): Fields | undefined {
    const to = Math.min(this.#chunk.length, this.#at + this.#partialBytes - partial.length);
    partial.append(this.#chunk, this.#at, to);
    this.#at = to;
    if (partial.length < this.#partialBytes) return this.#keep(NO_BYTES);
    this.#partial = undefined;
    return new Fields(partial.view());
  }

  /** Lets go of the chunk, which an idle connection would otherwise hold. */
  #keep(rest: Buffer): Fields | undefined {
    this.#chunk = rest;
    this.#at = 0;
    return undefined;
  }
}
