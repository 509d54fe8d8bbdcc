import type { Duplex } from 'node:stream';
import type { DeliveryState } from '../delivery-state.ts';
import { Encoder } from '../types/encoder.ts';
import { CONDITIONS, type ErrorInfo } from '../types/errors.ts';
import type { Value } from '../types/value.ts';
import { FRAME_BYTES_MIN, FRAME_TYPES, HEADER_BYTES } from './frame-reader.ts';
import {
  writeDisposition,
  writeFlow,
  writeTransfer,
  type Disposition,
  type LinkFlow,
  type SessionFlow,
  type TransferHead,
} from './traffic.ts';
import { writeOutput } from '../../net/socket-memory.ts';

const OUTPUT_LIMITS = {
  /** Frames are written at the end of the tick, or as soon as they take this much. */
  batchBytes: 256 * 1024,
  /** Transfers wait while the stream holds this much. */
  blockedBytes: 256 * 1024,
  /** Other frames never wait, so the connection is not read while the stream holds this much. */
  backlogBytes: 4 * 1024 * 1024,
  /** With frames smaller than this, errors lose their info and most of their description. */
  wholeErrorBytes: 4096,
  shortDescriptionCharacters: 100,
} as const;

const TRUE_CODE = 0x41;

/** A message on its way out. `writeTransfer` advances it. */
export interface Outbound extends TransferHead {
  readonly pieces: readonly Buffer[];
  leftBytes: number;
  pieceIndex: number;
  pieceOffset: number;
}

/** Collects the frames of one tick into one write. After `end` it writes nothing. */
export class Output {
  /** The client's limit, once its `open` has been read. */
  frameBytesMax = FRAME_BYTES_MIN;
  /** Set by every write, for the heartbeat to clear. */
  hasWritten = false;
  /** The same, for `PromptAnswers` to clear. */
  hasAnswered = false;
  isBlocked = false;
  readonly #stream: Duplex;
  readonly #fail: (error: ErrorInfo) => void;
  readonly #waiting = new Set<{ pump(): void }>();
  #encoder: Encoder | undefined;
  #lastBatchBytes = 0;
  /** The last disposition, which the next one may extend. */
  #range: (Disposition & { readonly channel: number }) | undefined;
  #isScheduled = false;
  #isEnded = false;

  constructor(stream: Duplex, fail: (error: ErrorInfo) => void) {
    this.#stream = stream;
    this.#fail = fail;
  }

  get hasBacklog(): boolean {
    return this.#stream.writableLength > OUTPUT_LIMITS.backlogBytes + this.frameBytesMax;
  }

  /** Calls `pump` once when the output is no longer blocked. */
  wait(waiter: { pump(): void }): void {
    this.#waiting.add(waiter);
  }

  forget(waiter: { pump(): void }): void {
    this.#waiting.delete(waiter);
  }

  onDrain(): void {
    this.isBlocked = false;
    for (const waiter of this.#waiting) {
      this.#waiting.delete(waiter);
      waiter.pump();
      if (this.isBlocked as boolean) return;
    }
  }

  protocolHeader(header: Buffer): void {
    this.#batch().raw(header);
  }

  /** Without a body, it is a heartbeat. */
  frame(channel: number, body?: Value, type: number = FRAME_TYPES.amqp): void {
    this.#write(channel, type, (encoder) => body && encoder.value(body));
  }

  flow(channel: number, session: SessionFlow, link?: LinkFlow): void {
    this.#write(channel, FRAME_TYPES.amqp, (encoder) => writeFlow(encoder, session, link));
  }

  /** Writes the next frame of a message. */
  transfer(channel: number, message: Outbound): void {
    const encoder = this.#batch();
    const start = encoder.reserve(HEADER_BYTES);
    const moreAt = writeTransfer(encoder, message);
    let room = Math.min(message.leftBytes, this.frameBytesMax - (encoder.length - start));
    message.leftBytes -= room;
    if (message.leftBytes > 0) encoder.bytes[moreAt] = TRUE_CODE;
    while (room > 0) {
      const piece = message.pieces[message.pieceIndex] as Buffer;
      const from = message.pieceOffset;
      const count = Math.min(room, piece.length - from);
      encoder.raw(count === piece.length ? piece : piece.subarray(from, from + count));
      room -= count;
      message.pieceOffset = from + count === piece.length ? 0 : from + count;
      if (message.pieceOffset === 0) message.pieceIndex++;
    }
    this.#endFrame(encoder, start, channel, FRAME_TYPES.amqp);
  }

  /** Settles one delivery. Consecutive ones with the same state share a frame. */
  settle(channel: number, isReceiver: boolean, id: number, given: DeliveryState | undefined): void {
    const state = given?.kind === 'rejected' ? { ...given, error: this.fitted(given.error) } : given;
    const range = this.#range;
    if (
      range?.last === id - 1 &&
      range.isSettled &&
      range.channel === channel &&
      range.isReceiver === isReceiver
    ) {
      if (range.state === state || (state?.kind === 'accepted' && range.state?.kind === 'accepted')) {
        range.last = id;
        return;
      }
    }
    this.#batch();
    this.#range = { channel, isReceiver, first: id, last: id, isSettled: true, state };
  }

  /** Gives one outgoing delivery a state without settling it. */
  update(channel: number, id: number, state: DeliveryState): void {
    this.#batch();
    this.#range = { channel, isReceiver: false, first: id, last: id, isSettled: false, state };
  }

  /** The error, shortened if the client takes only small frames. */
  fitted(error: ErrorInfo | undefined): ErrorInfo | undefined {
    if (error === undefined || this.frameBytesMax >= OUTPUT_LIMITS.wholeErrorBytes) return error;
    const description = error.description?.slice(0, OUTPUT_LIMITS.shortDescriptionCharacters);
    return { condition: error.condition, description };
  }

  /** Writes what has been collected, and ends the stream. */
  end(): void {
    this.#flush();
    this.#isEnded = true;
    if (this.#stream.writable) this.#stream.end();
  }

  #flush(): void {
    this.#writeRange();
    const encoder = this.#encoder;
    this.#encoder = undefined;
    if (encoder === undefined || encoder.length === 0 || this.#isEnded || !this.#stream.writable) return;
    this.#lastBatchBytes = encoder.length;
    this.hasWritten = this.hasAnswered = true;
    if (!writeOutput(this.#stream, encoder.written()))
      this.isBlocked = this.#stream.writableLength >= OUTPUT_LIMITS.blockedBytes;
  }

  /** The buffer for the next frame. An idle connection has none. */
  #batch(): Encoder {
    this.#writeRange();
    if (!this.#isScheduled) {
      this.#isScheduled = true;
      setImmediate(() => {
        this.#writeRange();
        this.#isScheduled = false;
        this.#flush();
      });
    }
    return (this.#encoder ??= new Encoder(this.#lastBatchBytes + FRAME_BYTES_MIN));
  }

  #writeRange(): void {
    const range = this.#range;
    if (range === undefined) return;
    this.#range = undefined;
    try {
      this.#write(range.channel, FRAME_TYPES.amqp, (encoder) => writeDisposition(encoder, range));
    } catch (error) {
      // The call that gave the state has long returned, so there is nobody to throw to.
      const description = `Failed to encode a delivery state: ${(error as Error).message}`;
      this.#fail({ condition: CONDITIONS.internalError, description });
    }
  }

  /** A frame that cannot be encoded, or that is too large for the client, leaves nothing behind. */
  #write(channel: number, type: number, writeBody: (encoder: Encoder) => void): void {
    const encoder = this.#batch();
    const start = encoder.reserve(HEADER_BYTES);
    try {
      writeBody(encoder);
    } catch (error) {
      encoder.length = start;
      throw error;
    }
    const size = encoder.length - start;
    if (size <= this.frameBytesMax) {
      this.#endFrame(encoder, start, channel, type);
      return;
    }
    encoder.length = start;
    const description = `An answer needs a frame of ${size} bytes, but max-frame-size is ${this.frameBytesMax}`;
    this.#fail({ condition: CONDITIONS.frameSizeTooSmall, description });
  }

  #endFrame({ bytes, length }: Encoder, start: number, channel: number, type: number): void {
    bytes.writeUInt32BE(length - start, start);
    bytes[start + 4] = HEADER_BYTES / 4;
    bytes[start + 5] = type;
    bytes.writeUInt16BE(channel, start + 6);
    if (length >= OUTPUT_LIMITS.batchBytes) this.#flush();
  }
}
