import type { Socket } from 'node:net';
import { holderOf } from '../../base/memory/holder.ts';
import { SlicedInput } from '../net/sliced-input.ts';
import { NumberMap } from '../../base/number-map.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { FloodGuard } from './flood-guard.ts';
import {
  encodeGoaway,
  encodePing,
  encodeRstStream,
  encodeSettings,
  encodeWindowUpdate,
  FrameParser,
  SETTINGS_ACK,
  uint31,
  uint32,
  type FrameSink,
} from './frames.ts';
import { HeaderBlocks, type HeaderBlock } from './header-blocks.ts';
import { HpackDecoder, type HeaderList } from './hpack-decoder.ts';
import { KeepAlive } from './keep-alive.ts';
import type { Http2Limits } from './limits.ts';
import { FrameBuffer } from './frame-buffer.ts';
import { readSettings } from './peer-settings.ts';
import {
  ConnectionError,
  DEFAULT_WINDOW_BYTES,
  ErrorCode,
  Flag,
  FrameType,
  Setting,
  WINDOW_BYTES_MAX,
} from './protocol.ts';
import { areRegular, requestHead, type RequestHead } from './request-head.ts';
import { RecentIds } from './recent-ids.ts';
import { Http2Stream, type StreamPort, type StreamServer } from './stream.ts';
import { inputOf, type ConnectionInput } from '../net/connection-input.ts';
import type { Slice } from '../../base/slices.ts';

export interface Http2ConnectionOptions {
  readonly socket: Socket;
  readonly limits: Http2Limits;
  readonly clock: Clock;
  readonly log: Log;
  /**
   * Called for each new request. Returns the stream's handler, or undefined if the request is already answered.
   * Consecutive requests with identical header blocks may get the same `head` object.
   */
  readonly open: (stream: Http2Stream, head: RequestHead) => StreamServer | undefined;
}

const STREAM_IDS_MAX = 0x7fff_ffff;
const PING_BYTES = 8;
const DRAIN_PING = Buffer.from('draining', 'latin1');

/** The server's side of one HTTP/2 connection (RFC 9113), after the preface. */
export class Http2Connection implements FrameSink, StreamPort {
  readonly limits: Http2Limits;
  readonly output: FrameBuffer;
  readonly blocked = new Set<Http2Stream>();
  initialSendWindow = DEFAULT_WINDOW_BYTES;
  sendWindow = DEFAULT_WINDOW_BYTES;
  pendingBytes = 0;
  owesTableSizeUpdate = false;
  readonly #options: Http2ConnectionOptions;
  readonly #socket: Socket;
  readonly #parser: FrameParser;
  readonly #headerBlocks: HeaderBlocks;
  readonly #decoder: HpackDecoder;
  readonly #streams = new NumberMap<Http2Stream>();
  readonly #resetByUs = new RecentIds();
  readonly #controls: FloodGuard;
  readonly #resets: FloodGuard;
  readonly #keepAlive: KeepAlive;
  readonly #input: ConnectionInput;
  readonly #frames: SlicedInput;
  readonly slice: Slice;
  #lastList: HeaderList | undefined;
  #lastHead: RequestHead | undefined;
  #lastStreamId = 0;
  #receiveWindow: number;
  #unannounced = 0;
  #hasSettings = false;
  #drain: 'no' | 'announced' | 'final' = 'no';
  #drainTimer: Timer | undefined;
  #isClosing = false;

  constructor(options: Http2ConnectionOptions) {
    const { socket, limits, clock } = options;
    this.#options = options;
    this.limits = limits;
    this.#socket = socket;
    this.#input = inputOf(socket);
    this.#frames = new SlicedInput(this.#input, (chunk) => this.#parse(chunk));
    this.slice = this.#frames.slice;
    this.output = new FrameBuffer(socket, () => this.#onWritten());
    const memory = holderOf(socket);
    // The frames that are being written are in the socket's buffer, which is charged already.
    memory.addBuffer(() => this.pendingBytes + Math.max(0, this.output.pendingBytes - socket.writableLength));
    memory.sayWhy = (reason) => this.#close(ErrorCode.enhanceYourCalm, reason);
    this.#parser = new FrameParser(this, limits.frameBytesMax);
    this.#headerBlocks = new HeaderBlocks(limits);
    this.#decoder = new HpackDecoder({
      tableBytesMax: limits.headerTableBytes,
      listBytesMax: limits.headerListBytesMax,
    });
    this.#controls = new FloodGuard(clock, limits.controlFramesPerSecondMax);
    this.#resets = new FloodGuard(clock, limits.resetsPerSecondMax);
    this.#keepAlive = new KeepAlive(limits, clock.now());
    this.#receiveWindow = limits.connectionWindowBytes;
    this.output.append(
      encodeSettings([
        [Setting.maxConcurrentStreams, limits.streamsMax],
        [Setting.initialWindowSize, limits.streamWindowBytes],
        [Setting.maxHeaderListSize, limits.headerListBytesMax],
      ]),
    );
    this.output.append(encodeWindowUpdate(0, limits.connectionWindowBytes - DEFAULT_WINDOW_BYTES));
  }

  /** Running calls. */
  get streams(): number {
    return this.#streams.size;
  }

  /** Processes bytes read from the socket. Never throws. */
  read(chunk: Buffer): void {
    this.#frames.push(chunk);
  }

  #parse(chunk: Buffer): number {
    if (this.#isClosing) return chunk.length;
    this.#keepAlive.onActivity();
    try {
      const taken = this.#parser.push(chunk, this.slice);
      this.#updateReading();
      return taken;
    } catch (caught) {
      if (!(caught instanceof ConnectionError)) {
        this.#options.log.error('HTTP/2 connection failed', { error: String(caught) });
      }
      const isKnown = caught instanceof ConnectionError;
      this.#close(isKnown ? caught.code : ErrorCode.internalError, isKnown ? caught.message : '');
      return chunk.length;
    }
  }

  #updateReading(): void {
    const { pendingBytes } = this.output;
    const { socketPendingBytesMax } = this.limits;
    if (pendingBytes > socketPendingBytesMax) this.#input.set('unread-output', true);
    else if (pendingBytes * 2 <= socketPendingBytesMax) this.#input.set('unread-output', false);
  }

  /** Checks the keep-alive and handshake timeouts. Call it about once a second. */
  tick(now: number): void {
    switch (this.#keepAlive.tick(now, this.#hasSettings)) {
      case 'ping':
        this.output.append(encodePing(Buffer.alloc(PING_BYTES), false));
        break;
      case 'dead':
        this.#socket.destroy();
        break;
      case 'handshake-timeout':
        this.#close(ErrorCode.settingsTimeout, 'timed out waiting for SETTINGS');
        break;
      case 'nothing':
        break;
    }
  }

  /**
   * Stops accepting streams and closes after the last one ends. It sends GOAWAY twice (RFC 9113, section 6.8), so that
   * requests already in flight are still served.
   */
  drain(): void {
    if (this.#isClosing || this.#drain !== 'no') return;
    this.#drain = 'announced';
    this.output.append(encodeGoaway(STREAM_IDS_MAX, ErrorCode.noError, ''));
    this.output.append(encodePing(DRAIN_PING, false));
    const { drainRoundTripMs } = this.limits;
    this.#drainTimer = this.#options.clock.after(drainRoundTripMs, () => this.#endDrain());
  }

  /** Aborts every stream, after the frames that have been read. Call it when the socket has closed. */
  gone(): void {
    for (const chunk of this.#input.takeUnread()) this.#frames.push(chunk);
    this.#frames.end(() => this.#abortStreams());
  }

  #abortStreams(): void {
    this.#isClosing = true;
    this.#drainTimer?.cancel();
    for (const stream of this.#streams.values()) stream.abort(ErrorCode.cancel);
  }

  data(streamId: number, piece: Buffer, flowBytes: number, isEnd: boolean): void {
    if (this.#isClosing) return;
    if (!this.#hasSettings) throw notSettings();
    this.#expectNoBlock();
    const stream = this.#streams.get(streamId);
    this.#receiveWindow -= flowBytes;
    if (this.#receiveWindow < 0)
      throw new ConnectionError(ErrorCode.flowControlError, 'flow-control window exceeded');
    if (flowBytes === 0 && !isEnd) this.#countControl();
    if (stream === undefined || stream.remoteEnded) {
      this.consumed(flowBytes);
      this.#strayData(streamId, stream);
      return;
    }
    if (!stream.received(flowBytes)) {
      this.#resetStream(stream, ErrorCode.flowControlError);
      return;
    }
    if (stream.bodyBytesLeft !== undefined) {
      stream.bodyBytesLeft -= piece.length;
      if (stream.bodyBytesLeft < 0 || (isEnd && stream.bodyBytesLeft > 0)) {
        this.#resetStream(stream, ErrorCode.protocolError);
        return;
      }
    }
    if (isEnd) stream.remoteEnded = true;
    if (stream.server === undefined) stream.consumed(flowBytes);
    else if (flowBytes > 0) stream.server.onData(piece, flowBytes);
    if (isEnd && !stream.isOver) stream.server?.onEnd();
  }

  frame(type: number, flags: number, streamId: number, payload: Buffer): void {
    if (this.#isClosing) return;
    if (!this.#hasSettings && (type !== FrameType.settings || (flags & Flag.ack) !== 0)) {
      throw notSettings();
    }
    if (type !== FrameType.continuation) this.#expectNoBlock();
    switch (type) {
      case FrameType.headers:
        this.#block(this.#headerBlocks.headers(flags, clientStream(streamId), payload));
        return;
      case FrameType.continuation:
        this.#block(this.#headerBlocks.continuation(flags, streamId, payload));
        return;
      case FrameType.windowUpdate:
        this.#windowUpdate(streamId, payload);
        return;
      case FrameType.rstStream:
        this.#rstStream(clientStream(streamId), payload);
        return;
      case FrameType.priority:
        this.#priority(clientStream(streamId), payload);
        return;
      case FrameType.settings:
        this.#settings(flags, streamId, payload);
        return;
      case FrameType.ping:
        this.#ping(flags, streamId, payload);
        return;
      case FrameType.goaway:
        if (streamId !== 0) throw new ConnectionError(ErrorCode.protocolError, 'GOAWAY on a stream');
        return;
      case FrameType.pushPromise:
        throw new ConnectionError(ErrorCode.protocolError, 'PUSH_PROMISE from a client');
    }
  }

  consumed(bytes: number): void {
    this.#unannounced += bytes;
    if (this.#unannounced * 2 < this.limits.connectionWindowBytes || this.#isClosing) return;
    this.#receiveWindow += this.#unannounced;
    this.output.append(encodeWindowUpdate(0, this.#unannounced));
    this.#unannounced = 0;
  }

  done(stream: Http2Stream, isReset: boolean): void {
    this.#streams.delete(stream.id);
    if (isReset) this.#resetByUs.add(stream.id);
    if (this.#streams.size === 0 && this.#drain === 'final' && !this.#isClosing) this.#end();
  }

  #expectNoBlock(): void {
    if (this.#headerBlocks.isOpen) {
      throw new ConnectionError(ErrorCode.protocolError, 'a header block was not continued');
    }
  }

  #block(block: HeaderBlock | undefined): void {
    if (block === undefined) return;
    // Even a block that will be ignored must be decoded, because it may change the HPACK table.
    const list = this.#decoder.decode(block.bytes);
    const stream = this.#streams.get(block.streamId);
    if (stream !== undefined) {
      this.#trailers(stream, block, list);
      return;
    }
    if (block.streamId <= this.#lastStreamId) {
      if (this.#resetByUs.has(block.streamId)) return;
      throw new ConnectionError(ErrorCode.streamClosed, 'HEADERS on a closed stream');
    }
    this.#lastStreamId = block.streamId;
    this.#open(block, list);
  }

  #open(block: HeaderBlock, list: HeaderList): void {
    const { streamId } = block;
    const head = this.#headOf(list);
    if (head === undefined || block.isSelfDependent || (block.isEnd && (head.contentLength ?? 0) > 0)) {
      this.#refuse(streamId, ErrorCode.protocolError);
      return;
    }
    const isFull =
      this.#streams.size >= this.limits.streamsMax ||
      this.pendingBytes > this.limits.connectionPendingBytesMax;
    if (isFull || this.#drain === 'final') {
      this.#refuse(streamId, ErrorCode.refusedStream);
      return;
    }
    const stream = new Http2Stream(streamId, this);
    stream.remoteEnded = block.isEnd;
    stream.bodyBytesLeft = head.contentLength;
    this.#streams.set(streamId, stream);
    stream.server = this.#options.open(stream, head);
    if (block.isEnd && !stream.isOver) stream.server?.onEnd();
  }

  #headOf(list: HeaderList): RequestHead | undefined {
    if (list !== this.#lastList) {
      this.#lastHead = requestHead(list);
      this.#lastList = list;
    }
    return this.#lastHead;
  }

  #trailers(stream: Http2Stream, block: HeaderBlock, list: HeaderList): void {
    if (stream.remoteEnded) {
      this.#resetStream(stream, ErrorCode.streamClosed);
      return;
    }
    const isShort = (stream.bodyBytesLeft ?? 0) > 0;
    if (!block.isEnd || isShort || block.isSelfDependent || !areRegular(list.fields)) {
      this.#resetStream(stream, ErrorCode.protocolError);
      return;
    }
    stream.remoteEnded = true;
    stream.server?.onEnd();
  }

  #rstStream(streamId: number, payload: Buffer): void {
    expectLength(payload, 4);
    this.#expectNotIdle(streamId);
    this.#countReset();
    this.#streams.get(streamId)?.abort(uint32(payload, 0));
  }

  #priority(streamId: number, payload: Buffer): void {
    this.#countControl();
    if (payload.length !== 5) this.#streamError(streamId, ErrorCode.frameSizeError);
    else if (uint31(payload, 0) === streamId) this.#streamError(streamId, ErrorCode.protocolError);
  }

  #settings(flags: number, streamId: number, payload: Buffer): void {
    if (streamId !== 0) throw new ConnectionError(ErrorCode.protocolError, 'SETTINGS on a stream');
    if ((flags & Flag.ack) !== 0) {
      expectLength(payload, 0);
      return;
    }
    this.#countControl();
    this.#hasSettings = true;
    const { windowBytes, lowersHeaderTable } = readSettings(payload);
    this.initialSendWindow = windowBytes ?? this.initialSendWindow;
    if (lowersHeaderTable) this.owesTableSizeUpdate = true;
    this.output.append(SETTINGS_ACK);
    this.#pump();
  }

  #ping(flags: number, streamId: number, payload: Buffer): void {
    if (streamId !== 0) throw new ConnectionError(ErrorCode.protocolError, 'PING on a stream');
    expectLength(payload, PING_BYTES);
    if ((flags & Flag.ack) === 0) {
      this.#countControl();
      this.output.append(encodePing(payload, true));
    } else if (this.#drain === 'announced' && payload.equals(DRAIN_PING)) this.#endDrain();
  }

  #windowUpdate(streamId: number, payload: Buffer): void {
    expectLength(payload, 4);
    const bytes = uint31(payload, 0);
    if (streamId === 0) {
      if (bytes === 0)
        throw new ConnectionError(ErrorCode.protocolError, 'WINDOW_UPDATE with an increment of 0');
      this.sendWindow += bytes;
      if (this.sendWindow > WINDOW_BYTES_MAX) {
        throw new ConnectionError(ErrorCode.flowControlError, 'flow-control window too large');
      }
      this.#pump();
      return;
    }
    this.#expectNotIdle(clientStream(streamId));
    const stream = this.#streams.get(streamId);
    if (stream === undefined) return;
    if (bytes === 0) this.#resetStream(stream, ErrorCode.protocolError);
    else if (!stream.widen(bytes)) this.#resetStream(stream, ErrorCode.flowControlError);
  }

  #expectNotIdle(streamId: number): void {
    if (streamId > this.#lastStreamId) {
      throw new ConnectionError(ErrorCode.protocolError, 'a frame on a stream that was not opened');
    }
  }

  #strayData(streamId: number, stream: Http2Stream | undefined): void {
    this.#expectNotIdle(clientStream(streamId));
    if (stream !== undefined) this.#resetStream(stream, ErrorCode.streamClosed);
    else if (!this.#resetByUs.has(streamId)) this.#refuse(streamId, ErrorCode.streamClosed);
  }

  /** Resets a stream on which the peer violated the protocol. */
  #resetStream(stream: Http2Stream, code: number): void {
    this.#countReset();
    stream.reset(code);
  }

  #streamError(streamId: number, code: number): void {
    const stream = this.#streams.get(streamId);
    if (stream !== undefined) this.#resetStream(stream, code);
    else this.#refuse(streamId, code);
  }

  #refuse(streamId: number, code: number): void {
    this.#countReset();
    this.#resetByUs.add(streamId);
    this.output.append(encodeRstStream(streamId, code));
  }

  #countControl(): void {
    if (!this.#controls.allows())
      throw new ConnectionError(ErrorCode.enhanceYourCalm, 'too many control frames');
  }

  #countReset(): void {
    if (!this.#resets.allows()) throw new ConnectionError(ErrorCode.enhanceYourCalm, 'too many resets');
  }

  /** Sends pending data round-robin, one frame per stream. */
  #pump(): void {
    for (let moved = this.blocked.size > 0; moved;) {
      moved = false;
      for (const stream of this.blocked) if (stream.pump()) moved = true;
    }
  }

  #onWritten(): void {
    // A completed write counts as a sign of life.
    this.#keepAlive.onActivity();
    this.#pump();
    this.#updateReading();
  }

  #endDrain(): void {
    if (this.#drain !== 'announced' || this.#isClosing) return;
    this.#drain = 'final';
    this.#drainTimer?.cancel();
    this.output.append(encodeGoaway(this.#lastStreamId, ErrorCode.noError, ''));
    if (this.#streams.size === 0) this.#end();
  }

  #close(code: number, debug: string): void {
    if (this.#isClosing) return;
    this.output.append(encodeGoaway(this.#lastStreamId, code, debug));
    this.#end();
    this.#abortStreams();
  }

  /**
   * Sends the remaining output and half-closes. The peer gets `lingerMs` to close first, so that it can read
   * everything.
   */
  #end(): void {
    this.#isClosing = true;
    this.#drainTimer?.cancel();
    this.output.close();
    this.#input.stopPausing();
    this.#options.clock.after(this.limits.lingerMs, () => this.#socket.destroy());
  }
}

/** Returns the id, or throws if it is not one that a client may use. */
function clientStream(streamId: number): number {
  if (streamId % 2 === 0)
    throw new ConnectionError(ErrorCode.protocolError, `invalid client stream id ${streamId}`);
  return streamId;
}

function notSettings(): ConnectionError {
  return new ConnectionError(ErrorCode.protocolError, 'the first frame is not SETTINGS');
}

function expectLength(payload: Buffer, length: number): void {
  if (payload.length !== length) throw new ConnectionError(ErrorCode.frameSizeError, 'invalid frame size');
}
