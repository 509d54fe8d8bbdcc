import { GrowingBuffer } from '../../base/growing-buffer.js';
import type { GrpcStatus } from './status-codes.js';
import type { Http2Stream, StreamServer } from '../http2/stream.js';
import { statusOnly } from './header-blocks.js';

/** A call whose credentials are being verified. Its bytes are kept unread, and flow control bounds them. */
export class GuardedStream implements StreamServer {
  readonly #stream: Http2Stream;
  readonly #unread = new GrowingBuffer();
  #flowBytes = 0;

  /** `open` creates the call once `verdict` has resolved without a refusal. */
  constructor(stream: Http2Stream, verdict: Promise<GrpcStatus | undefined>, open: () => StreamServer) {
    this.#stream = stream;
    void verdict.then((refusal) => {
      if (refusal !== undefined) stream.respond(statusOnly(refusal), true);
      else if (!stream.isOver) this.#handOver(open());
    });
  }

  onData(piece: Buffer, flowBytes: number): void {
    this.#unread.append(piece, 0, piece.length);
    this.#flowBytes += flowBytes;
  }

  onEnd(): void {
    // `#handOver` reads this from `stream.remoteEnded`.
  }

  onOver(): void {
    // The buffered bytes are garbage-collected with this object.
  }

  onRoom(): void {
    // Nothing is written.
  }

  #handOver(call: StreamServer): void {
    const stream = this.#stream;
    stream.server = call;
    if (this.#flowBytes > 0) call.onData(this.#unread.view(), this.#flowBytes);
    if (stream.remoteEnded && !stream.isOver) call.onEnd();
  }
}
