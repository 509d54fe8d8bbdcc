import type { Http2Stream, StreamServer } from '../http2/stream.ts';
import { plainHeaders } from './header-blocks.ts';

const UNSUPPORTED_MEDIA_TYPE = 415;
const TEXT = Buffer.from('This port speaks gRPC.\n');
const NO_BYTES = new Uint8Array(0);
/** The response is sent early if the body is longer than this. */
const BODY_BYTES_MAX = 1024 * 1024;

/** Discards the body of an HTTP/2 request that is not gRPC, and answers that this port serves gRPC. */
export class NotGrpcRequest implements StreamServer {
  readonly #stream: Http2Stream;
  #bodyBytes = 0;

  constructor(stream: Http2Stream) {
    this.#stream = stream;
  }

  onData(piece: Buffer, flowBytes: number): void {
    this.#stream.consumed(flowBytes);
    this.#bodyBytes += piece.length;
    if (this.#bodyBytes > BODY_BYTES_MAX) this.onEnd();
  }

  onEnd(): void {
    this.#stream.respond(plainHeaders(UNSUPPORTED_MEDIA_TYPE, TEXT.length), false);
    this.#stream.write(NO_BYTES, TEXT);
    this.#stream.finish(NO_BYTES);
  }

  onOver(): void {
    // Nothing is held.
  }

  onRoom(): void {
    // Nothing more is written.
  }
}
