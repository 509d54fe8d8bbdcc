import { Encoder } from '../types/encoder.ts';
import { AmqpError, CONDITIONS } from '../types/errors.ts';

/** A protocol header and the fixed part of a frame have the same size. */
export const HEADER_BYTES = 8;
export const AMQP_HEADER = Buffer.from('AMQP\x00\x01\x00\x00', 'latin1');
export const SASL_HEADER = Buffer.from('AMQP\x03\x01\x00\x00', 'latin1');
export const FRAME_TYPES = { amqp: 0, sasl: 1 } as const;
/** Every peer must take frames of this size. */
export const FRAME_BYTES_MIN = 512;

const SIZE_BYTES = 4;
const EMPTY = Buffer.alloc(0);

export interface Frame {
  readonly type: number;
  readonly channel: number;
  /** Empty in a heartbeat. */
  readonly body: Buffer;
}

export function framingError(description: string): AmqpError {
  return new AmqpError(CONDITIONS.framingError, description);
}

/** Cuts a stream into protocol headers and frames. Only a frame that spans two reads is copied. */
export class FrameReader {
  #chunk: Buffer = EMPTY;
  #offset = 0;
  #partial: Encoder | undefined;

  /** The bytes of a frame that has not arrived completely. */
  get partialBytes(): number {
    return this.#partial?.length ?? 0;
  }

  push(chunk: Buffer): void {
    const isUsedUp = this.#offset === this.#chunk.length;
    this.#chunk = isUsedUp ? chunk : Buffer.concat([this.#chunk.subarray(this.#offset), chunk]);
    this.#offset = 0;
  }

  protocolHeader(): Buffer | undefined {
    const header = this.#collect(HEADER_BYTES);
    if (header !== undefined) this.#partial = undefined;
    return header;
  }

  /** Throws as soon as a frame announces more than `bytesMax`. */
  frame(bytesMax: number): Frame | undefined {
    const start = this.#offset;
    const left = this.#chunk.length - start;
    if (this.#partial === undefined && left >= SIZE_BYTES) {
      const size = checkedSize(this.#chunk.readUInt32BE(start), bytesMax);
      if (size <= left) {
        this.#offset += size;
        return frameAt(this.#chunk, start, size);
      }
    }
    const prefix = this.#collect(SIZE_BYTES);
    const whole = prefix && this.#collect(checkedSize(prefix.readUInt32BE(0), bytesMax));
    if (whole === undefined) return undefined;
    this.#partial = undefined;
    return frameAt(whole, 0, whole.length);
  }

  /** Moves bytes to the partial frame until it has `count`, and then returns it. */
  #collect(count: number): Buffer | undefined {
    const end = Math.min(this.#chunk.length, this.#offset + count - this.partialBytes);
    if (end > this.#offset) {
      (this.#partial ??= new Encoder()).raw(this.#chunk.subarray(this.#offset, end));
      this.#offset = end;
    }
    if (this.partialBytes >= count) return this.#partial?.written();
    this.#chunk = EMPTY;
    this.#offset = 0;
    return undefined;
  }
}

function checkedSize(size: number, bytesMax: number): number {
  if (size >= HEADER_BYTES && size <= bytesMax) return size;
  throw framingError(`A frame announces ${size} bytes, but must have ${HEADER_BYTES} to ${bytesMax}`);
}

function frameAt(bytes: Buffer, start: number, size: number): Frame {
  const bodyOffset = (bytes[start + 4] as number) * 4;
  if (bodyOffset < HEADER_BYTES || bodyOffset > size)
    throw framingError(`The body of a frame with ${size} bytes cannot begin at byte ${bodyOffset}`);
  return {
    type: bytes[start + 5] as number,
    channel: bytes.readUInt16BE(start + 6),
    body: bytes.subarray(start + bodyOffset, start + size),
  };
}
