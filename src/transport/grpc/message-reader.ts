import { GrowingBuffer } from '../../base/growing-buffer.ts';
import { GrpcError, status } from './status-codes.ts';

/** The prefix of each message: the compressed flag and the length. */
export const MESSAGE_HEAD_BYTES = 5;

export type Compression = 'identity' | 'gzip';

export interface MessageSink {
  /** Receives one message, not yet inflated. If a single chunk held all of it, `bytes` is a view of that chunk. */
  message(bytes: Buffer, isCompressed: boolean): void;
  /** Told of a message over the limit before the error is thrown. `beginning` is the part that came with its length. */
  tooLarge?(error: GrpcError, beginning: Buffer | undefined): void;
}

/** Splits a body into messages, wherever its chunks end. Throws GrpcError, after which the call must end. */
export class MessageReader {
  readonly #sink: MessageSink;
  readonly #compression: Compression;
  readonly #maxBytes: number;
  readonly #sizeSetting: string | undefined;
  #head = 0;
  #headBytes = 0;
  #isCompressed = false;
  #length = 0;
  #body: GrowingBuffer | undefined;

  /** `maxBytes` limits a message's size on the wire, before it is inflated. */
  constructor(sink: MessageSink, compression: Compression, maxBytes: number, sizeSetting?: string) {
    this.#sink = sink;
    this.#compression = compression;
    this.#maxBytes = maxBytes;
    this.#sizeSetting = sizeSetting;
  }

  /** Whether a message has begun but is not complete. */
  get isMidMessage(): boolean {
    return this.#headBytes > 0;
  }

  /** Bytes held for a message that is not complete. */
  get heldBytes(): number {
    return this.#body?.length ?? 0;
  }

  /** Frees the incomplete message. Nothing may be pushed afterwards. */
  drop(): void {
    this.#body = undefined;
  }

  push(piece: Buffer): void {
    let at = 0;
    while (at < piece.length) {
      if (this.#headBytes < MESSAGE_HEAD_BYTES) {
        at = this.#takeHead(piece, at);
        if (this.#headBytes < MESSAGE_HEAD_BYTES) return;
        if (this.#length > 0) continue;
        this.#complete(piece.subarray(at, at));
        continue;
      }
      at = this.#takeBody(piece, at);
    }
  }

  #takeHead(piece: Buffer, start: number): number {
    let at = start;
    for (; at < piece.length && this.#headBytes < MESSAGE_HEAD_BYTES; at++) {
      const byte = piece[at] ?? 0;
      if (this.#headBytes === 0) this.#head = byte;
      else this.#length = this.#length * 0x100 + byte;
      this.#headBytes++;
    }
    if (this.#headBytes < MESSAGE_HEAD_BYTES) return at;
    if (this.#head > 1) throw new GrpcError(status.INTERNAL, `Unknown message flag ${this.#head}`);
    this.#isCompressed = this.#head === 1;
    if (this.#isCompressed && this.#compression === 'identity') {
      throw new GrpcError(status.INTERNAL, 'Received a compressed message without a grpc-encoding header');
    }
    if (this.#length <= this.#maxBytes) return at;
    const error = tooLarge(this.#length, this.#maxBytes, this.#sizeSetting);
    this.#sink.tooLarge?.(error, this.#isCompressed ? undefined : piece.subarray(at));
    throw error;
  }

  #takeBody(piece: Buffer, at: number): number {
    const length = this.#length;
    if (this.#body === undefined && piece.length - at >= length) {
      this.#complete(piece.subarray(at, at + length));
      return at + length;
    }
    const body = (this.#body ??= new GrowingBuffer(length));
    const taken = Math.min(length - body.length, piece.length - at);
    body.append(piece, at, at + taken);
    if (body.length === length) {
      this.#body = undefined;
      this.#complete(body.view());
    }
    return at + taken;
  }

  #complete(bytes: Buffer): void {
    this.#headBytes = 0;
    this.#length = 0;
    this.#sink.message(bytes, this.#isCompressed);
  }
}

/** Not RESOURCE_EXHAUSTED, as in gRPC's own servers: clients retry that, and an ordered publisher does so for ever. */
export function tooLarge(bytes: number, maxBytes: number, setting: string | undefined): GrpcError {
  return new GrpcError(
    status.INVALID_ARGUMENT,
    `Received message larger than max (${bytes} vs. ${maxBytes})${setting === undefined ? '' : `. See ${setting}`}`,
  );
}
