import { ownedCopy, unpinned } from '../../base/memory/owned-bytes.ts';
import type { Slice } from '../../base/slices.ts';
import { encodeRstStream, encodeWindowUpdate, writeFrameHead } from './frames.ts';
import { withTableSizeUpdate } from './hpack-encoder.ts';
import type { Http2Limits } from './limits.ts';
import type { FrameBuffer } from './frame-buffer.ts';
import {
  DEFAULT_FRAME_BYTES,
  ErrorCode,
  Flag,
  FRAME_HEAD_BYTES,
  FrameType,
  WINDOW_BYTES_MAX,
} from './protocol.ts';

/** The handler of one stream. */
export interface StreamServer {
  /** Receives a piece of the body, as a view that is valid during the call. Return `flowBytes` with `stream.consumed`. */
  onData(piece: Buffer, flowBytes: number): void;
  /** The peer has half-closed the stream. */
  onEnd(): void;
  /**
   * Called once when the stream has ended. If the response is incomplete, `code` says why: the peer reset the stream,
   * violated the protocol or disconnected.
   */
  onOver(code: number | undefined): void;
  /** The buffered data was sent. Called only after `write` has returned false. */
  onRoom(): void;
}

/** What streams of one connection share. */
export interface StreamPort {
  readonly slice: Slice;
  readonly limits: Http2Limits;
  readonly output: FrameBuffer;
  /** The peer's initial window for streams, and the remaining send window of the connection. */
  initialSendWindow: number;
  sendWindow: number;
  /** Bytes that wait in all streams. */
  pendingBytes: number;
  /** The peer lowered its header table size, so the next header block must start with a size update (RFC 7541, section 4.2). */
  owesTableSizeUpdate: boolean;
  /** Streams whose data waits for flow-control credit or for the socket. */
  readonly blocked: Set<Http2Stream>;
  consumed(bytes: number): void;
  /** The stream is over on our side. */
  done(stream: Http2Stream, isReset: boolean): void;
}

interface Waiting {
  bytes: Uint8Array;
  at: number;
  readonly accepted: (() => void) | undefined;
}

/** One request and its answer. */
export class Http2Stream {
  readonly id: number;
  /** The connection's. No further frame is read while a call waits for it. */
  readonly slice: Slice;
  readonly #port: StreamPort;
  server: StreamServer | undefined;
  /** The peer has sent its last byte. */
  remoteEnded = false;
  /** The declared `content-length` minus the bytes received. */
  bodyBytesLeft: number | undefined;
  /** Nothing can be sent any more. */
  isOver = false;
  #sendWindowChange = 0;
  /** The bytes that the peer may still send. `#unannounced` were consumed but not yet returned in a WINDOW_UPDATE. */
  #receiveWindow: number;
  #unannounced = 0;
  #unconsumed = 0;
  #waiting: Waiting[] = [];
  #waitingBytes = 0;
  #needsDrain = false;
  #trailers: Uint8Array | undefined;

  constructor(id: number, port: StreamPort) {
    this.id = id;
    this.slice = port.slice;
    this.#port = port;
    this.#receiveWindow = port.limits.streamWindowBytes;
  }

  /** Sends a header block; `isEnd` ends the answer with it. */
  respond(block: Uint8Array, isEnd: boolean): void {
    if (this.isOver) return;
    this.#sendHeaders(block, isEnd);
    if (isEnd) this.#finished();
  }

  /**
   * Sends `head` and then `body` as response data. `accepted` is called once flow control has let the last byte
   * through, possibly before this returns, and never if the stream ends first. Returns false if the stream's buffer is
   * full; `onRoom` then follows. `head` may be reused immediately. So may `body` if `isLent` is set, because its unsent
   * part is then copied. Otherwise `body` must not change.
   */
  write(head: Uint8Array, body: Uint8Array, accepted?: () => void, isLent = false): boolean {
    if (this.isOver) return false;
    const port = this.#port;
    const length = head.length + body.length;
    const isOneFrame = length > 0 && length <= DEFAULT_FRAME_BYTES;
    if (this.#waiting.length === 0 && isOneFrame && length <= this.#sendable()) {
      const block = port.output.reserve(FRAME_HEAD_BYTES + length);
      const at = port.output.end - length;
      writeFrameHead(
        block,
        at - FRAME_HEAD_BYTES,
        { type: FrameType.data, flags: 0, streamId: this.id },
        length,
      );
      block.set(head, at);
      block.set(body, at + head.length);
      this.#sendWindowChange -= length;
      port.sendWindow -= length;
      accepted?.();
      return true;
    }
    if (head.length > 0) this.#waiting.push({ bytes: ownedCopy(head), at: 0, accepted: undefined });
    const waiting: Waiting = { bytes: body, at: 0, accepted };
    this.#waiting.push(waiting);
    this.#waitingBytes += length;
    port.pendingBytes += length;
    port.blocked.add(this);
    while (this.pump());
    if (waiting.at < body.length) {
      const rest = body.subarray(waiting.at);
      waiting.bytes = isLent ? ownedCopy(rest) : unpinned(rest);
      waiting.at = 0;
    }
    const isFull = this.#waitingBytes > port.limits.streamPendingBytesMax;
    if (isFull) this.#needsDrain = true;
    return !isFull;
  }

  /** Ends the response after the buffered data, with trailers unless they are empty. */
  finish(trailers: Uint8Array): void {
    if (this.isOver || this.#trailers !== undefined) return;
    this.#trailers = trailers;
    if (this.#waiting.length === 0) this.#sendTrailers(trailers);
  }

  /** Resets the stream immediately and drops its buffered data. */
  reset(code: number): void {
    if (this.isOver) return;
    this.#port.output.append(encodeRstStream(this.id, code));
    this.#over(code, true);
  }

  /** Returns flow-control credit to the peer. */
  consumed(bytes: number): void {
    // The credit for unconsumed bytes is returned when the stream ends.
    if (bytes === 0 || this.isOver) return;
    const port = this.#port;
    this.#unconsumed -= bytes;
    port.consumed(bytes);
    this.#unannounced += bytes;
    if (this.remoteEnded || this.#unannounced * 2 < port.limits.streamWindowBytes) return;
    this.#receiveWindow += this.#unannounced;
    port.output.append(encodeWindowUpdate(this.id, this.#unannounced));
    this.#unannounced = 0;
  }

  /** Accounts for received DATA. Returns false if it exceeds the stream's window. */
  received(bytes: number): boolean {
    this.#receiveWindow -= bytes;
    this.#unconsumed += bytes;
    return this.#receiveWindow >= 0;
  }

  /** Applies a WINDOW_UPDATE. Returns false if the window would exceed its maximum. */
  widen(bytes: number): boolean {
    this.#sendWindowChange += bytes;
    if (this.#port.initialSendWindow + this.#sendWindowChange > WINDOW_BYTES_MAX) return false;
    while (this.pump());
    return true;
  }

  /** The peer reset the stream, or the connection is gone. */
  abort(code: number): void {
    if (this.isOver) return;
    this.#over(code, false);
  }

  /** Sends one frame of buffered data. Returns false if there is none, the window is closed, or the stream has ended. */
  pump(): boolean {
    const [next] = this.#waiting;
    if (next === undefined) return false;
    // Clients count empty DATA frames as an attack.
    if (next.bytes.length === 0) {
      this.#sent(next);
      return !this.isOver;
    }
    const port = this.#port;
    const length = Math.min(next.bytes.length - next.at, DEFAULT_FRAME_BYTES, this.#sendable());
    if (length <= 0) return false;
    const block = port.output.reserve(FRAME_HEAD_BYTES);
    writeFrameHead(
      block,
      port.output.end - FRAME_HEAD_BYTES,
      { type: FrameType.data, flags: 0, streamId: this.id },
      length,
    );
    port.output.append(next.bytes.subarray(next.at, next.at + length));
    next.at += length;
    this.#sendWindowChange -= length;
    port.sendWindow -= length;
    this.#waitingBytes -= length;
    port.pendingBytes -= length;
    if (next.at === next.bytes.length) this.#sent(next);
    return !this.isOver;
  }

  #sent(done: Waiting): void {
    this.#waiting.shift();
    done.accepted?.();
    if (this.isOver || this.#waiting.length > 0) return;
    this.#port.blocked.delete(this);
    if (this.#trailers !== undefined) this.#sendTrailers(this.#trailers);
    else if (this.#needsDrain) {
      this.#needsDrain = false;
      this.server?.onRoom();
    }
  }

  /** The bytes that flow control and the socket allow to be sent now. */
  #sendable(): number {
    const port = this.#port;
    if (port.output.pendingBytes > port.limits.socketPendingBytesMax) return 0;
    return Math.min(port.initialSendWindow + this.#sendWindowChange, port.sendWindow);
  }

  #sendTrailers(trailers: Uint8Array): void {
    if (trailers.length > 0) this.#sendHeaders(trailers, true);
    else this.#sendPart(FrameType.data, Flag.endStream, trailers);
    this.#finished();
  }

  #sendHeaders(fields: Uint8Array, isEnd: boolean): void {
    const block = this.#port.owesTableSizeUpdate ? withTableSizeUpdate(fields) : fields;
    this.#port.owesTableSizeUpdate = false;
    const first = Math.min(block.length, DEFAULT_FRAME_BYTES);
    const isWhole = first === block.length;
    const flags = (isEnd ? Flag.endStream : 0) | (isWhole ? Flag.endHeaders : 0);
    this.#sendPart(FrameType.headers, flags, isWhole ? block : block.subarray(0, first));
    for (let at = first; at < block.length; at += DEFAULT_FRAME_BYTES) {
      const isLast = at + DEFAULT_FRAME_BYTES >= block.length;
      const part = block.subarray(at, at + DEFAULT_FRAME_BYTES);
      this.#sendPart(FrameType.continuation, isLast ? Flag.endHeaders : 0, part);
    }
  }

  #sendPart(type: number, flags: number, part: Uint8Array): void {
    const { output } = this.#port;
    const block = output.reserve(FRAME_HEAD_BYTES + part.length);
    const at = output.end - part.length;
    writeFrameHead(block, at - FRAME_HEAD_BYTES, { type, flags, streamId: this.id }, part.length);
    block.set(part, at);
  }

  /** The answer is complete. A peer that still sends is told to stop (RFC 9113, section 8.1). */
  #finished(): void {
    if (!this.remoteEnded) this.#port.output.append(encodeRstStream(this.id, ErrorCode.noError));
    this.#over(undefined, !this.remoteEnded);
  }

  #over(code: number | undefined, isReset: boolean): void {
    const port = this.#port;
    this.isOver = true;
    port.pendingBytes -= this.#waitingBytes;
    this.#waiting = [];
    this.#waitingBytes = 0;
    port.blocked.delete(this);
    port.consumed(this.#unconsumed);
    this.#unconsumed = 0;
    port.done(this, isReset);
    this.server?.onOver(code);
  }
}
