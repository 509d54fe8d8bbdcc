import { CacheCopier } from '../../../base/memory/owned-bytes.ts';
import { NumberMap } from '../../../base/number-map.ts';
import type { BodyClaim } from '../../../base/body-budget.ts';
import { GrowingBuffer } from '../../../base/growing-buffer.ts';
import { CLASS_BASIC, CONTENT_HEADER_FIXED_BYTES } from './frames.ts';
import type { FrameSink } from './frame-parser.ts';
import { readLong, readLongLong, readShort } from './integers.ts';
import { decodeMethod } from './method-codec.ts';
import { shapeOf, type Method, type MethodArgs } from './methods.ts';
import { ReplyError } from './reply.ts';

/** The method of a publish: its arguments, and exchange and key as they stood on the wire. */
export interface PublishMethod {
  readonly args: MethodArgs<'basic.publish'>;
  /** Exchange and routing key as two short strings, verbatim. */
  readonly route: Buffer;
  /** The broker has set `mandatory` itself, to learn whether the message is routed. No client gets the message back. */
  readonly isTranslated?: true;
  /** A shovel of this broker sends it, and keeps the message if it is returned or refused. */
  readonly isKept?: true;
  /** It comes over a link that is attached to its queue. If it reaches no queue, that one was deleted, and the publish counts as refused. */
  readonly isOverQueueLink?: true;
}

/** Receives whole commands. `properties` (flags and list) and `body` may be views of larger buffers. */
export interface CommandSink {
  onMethod(channel: number, method: Method): void;
  /** `properties` is the same object as last time when its bytes are the same. */
  onPublish(channel: number, publish: PublishMethod, properties: Buffer, body: Buffer): void;
  /** A body larger than the limit ended. */
  onOversize(channel: number, publish: PublishMethod, content: OversizeContent): void;
  /** A frame that is malformed or out of order, as a ReplyError. At most once. */
  onError(caught: unknown): void;
}

/** What is kept of a message whose body is larger than the limit, for its trace. */
export interface OversizeContent {
  readonly size: number;
  readonly properties: Buffer;
  readonly beginning: Buffer;
}

/** What the reader needs from its connection to decide which content to keep. */
export interface ContentHost {
  /** False before the login and after the close: a publish is then passed on as a bare method, and its content is not kept. */
  readonly running: boolean;
  /** Opens a reservation in the memory budget for one partly received message. */
  claim(): BodyClaim;
  /** The budget is full: the connection must stop reading until the budget resumes it. */
  onOverBudget(): void;
}

/** A publish whose header or body is still to come. */
interface PendingContent {
  readonly publish: PublishMethod;
  properties: Buffer | undefined;
  size: number;
  received: number;
  /** Only for a body that comes in several pieces. */
  body: GrowingBuffer | undefined;
  /** Only for a body that is larger than the limit. */
  beginning: GrowingBuffer | undefined;
  claim: BodyClaim | undefined;
}

/**
 * A connection may hold partly received bodies, across its channels, of up to this many times the
 * maximum body size.
 */
const HELD_BODIES_MAX = 2;

const OVERSIZE_BEGINNING_BYTES = 16 * 1024;

const PUBLISH_ID = 0x003c0028;

/**
 * Joins frames to commands: a method, or basic.publish with its header and body. Keeps the state between the frames of
 * each channel and refuses frames that come out of order (505). Publishes that repeat the previous one's method bytes or
 * property bytes share one decoded object, so that a steady stream is decoded once.
 */
export class CommandReader implements FrameSink {
  readonly #sink: CommandSink;
  readonly #bodyMax: number;
  readonly #host: ContentHost | undefined;
  readonly #pending = new NumberMap<PendingContent>();
  #failed = false;
  /** Bytes of bodies whose rest is still to come. */
  #heldBytes = 0;
  readonly #copier = new CacheCopier();
  #lastPublishBytes: Buffer = Buffer.alloc(0);
  #lastPublish: PublishMethod | undefined;
  #lastProperties: Buffer = Buffer.alloc(0);

  /** `bodyMax`: bytes of the largest body that is kept. */
  constructor(sink: CommandSink, bodyMax: number, host?: ContentHost) {
    this.#host = host;
    this.#sink = sink;
    this.#bodyMax = bodyMax;
  }

  onMethodFrame(channel: number, buffer: Buffer, start: number, end: number): void {
    try {
      if (this.#failed && channel !== 0) return;
      this.#methodFrame(channel, buffer, start, end);
    } catch (caught) {
      this.#fail(caught);
    }
  }

  onHeaderFrame(channel: number, buffer: Buffer, start: number, end: number): void {
    if (this.#failed) return;
    try {
      this.#headerFrame(channel, buffer, start, end);
    } catch (caught) {
      this.#fail(caught);
    }
  }

  onBodyPiece(channel: number, buffer: Buffer, start: number, end: number, last: boolean): void {
    if (this.#failed) return;
    try {
      this.#bodyPiece(channel, buffer.subarray(start, end), last);
    } catch (caught) {
      this.#fail(caught);
    }
  }

  onHeartbeatFrame(channel: number): void {
    if (channel !== 0) this.#fail(new ReplyError(505, 'type 8, all octets = <<>>'));
  }

  /** Reports the first problem; from then on only methods of the connection itself are passed on (its close-ok). */
  #fail(caught: unknown): void {
    if (this.#failed) return;
    this.stop();
    this.#sink.onError(caught);
  }

  /** Frees all partly received content. From now on only methods of the connection itself are passed on. */
  stop(): void {
    this.#failed = true;
    for (const pending of this.#pending.values()) pending.claim?.release();
    this.#pending.clear();
  }

  #methodFrame(channel: number, buffer: Buffer, start: number, end: number): void {
    if (this.#pending.size > 0) this.#refuseMethodInContent(channel);
    if (
      end - start >= 4 &&
      readLong(buffer, start) === PUBLISH_ID &&
      channel !== 0 &&
      this.#host?.running !== false
    ) {
      const publish = this.#publishMethod(buffer, start, end);
      const pending = {
        publish,
        properties: undefined,
        size: 0,
        received: 0,
        body: undefined,
        beginning: undefined,
        claim: undefined,
      };
      this.#pending.set(channel, pending);
      // Every channel number could begin a publish whose content never comes.
      if (this.#pending.size > 1) this.#chargeBudget(pending);
      return;
    }
    this.#sink.onMethod(channel, decodeMethod(buffer, start, end));
  }

  #headerFrame(channel: number, buffer: Buffer, start: number, end: number): void {
    const pending = this.#pending.get(channel);
    if (pending === undefined)
      throw new ReplyError(505, 'expected method frame, got non method frame instead');
    if (pending.properties !== undefined) {
      throw outOfOrder('expected content body, got non content body frame instead');
    }
    if (end - start < CONTENT_HEADER_FIXED_BYTES + 2)
      throw new ReplyError(501, 'content header frame too short');
    const classId = readShort(buffer, start);
    if (classId !== CLASS_BASIC) {
      throw outOfOrder(`expected content header for class 60, got one for class ${String(classId)} instead`);
    }
    if (readShort(buffer, start + 2) !== 0) throw outOfOrder('content header has a non-zero weight field');
    pending.size = readLongLong(buffer, start + 4);
    pending.properties = this.#propertyBytes(buffer, start + CONTENT_HEADER_FIXED_BYTES, end);
    if (pending.size === 0) this.#complete(channel, pending, pending.properties, Buffer.alloc(0));
    else if (this.#pending.size > 1) this.#chargeBudget(pending);
  }

  #bodyPiece(channel: number, piece: Buffer, last: boolean): void {
    const pending = this.#pending.get(channel);
    if (pending === undefined)
      throw new ReplyError(505, 'expected method frame, got non method frame instead');
    const properties = pending.properties;
    if (properties === undefined) {
      throw outOfOrder('expected content header for class 60, got non content header frame instead');
    }
    pending.received += piece.length;
    if (pending.received > pending.size)
      throw new ReplyError(501, 'content body is larger than the size in its header');
    const done = last && pending.received === pending.size;
    if (pending.size > this.#bodyMax) {
      this.#keepBeginning(pending, piece);
      if (done) this.#discard(channel, pending, properties);
      return;
    }
    if (done && pending.body === undefined) {
      this.#complete(channel, pending, properties, piece);
      return;
    }
    // A copy: a view would keep the whole read in memory, however few bytes of it belong to this body.
    (pending.body ??= new GrowingBuffer(pending.size)).append(piece, 0, piece.length);
    this.#heldBytes += piece.length;
    if (this.#heldBytes > this.#bodyMax * HELD_BODIES_MAX) {
      throw new ReplyError(506, 'too many large messages are partially received on this connection');
    }
    if (done) this.#complete(channel, pending, properties, pending.body.view());
    else this.#chargeBudget(pending);
  }

  #chargeBudget(pending: PendingContent): void {
    const host = this.#host;
    if (host === undefined) return;
    const bytes = (pending.properties?.length ?? 0) + (pending.body?.length ?? 0);
    if (!(pending.claim ??= host.claim()).holdOrWait(bytes)) host.onOverBudget();
  }

  #refuseMethodInContent(channel: number): void {
    const pending = this.#pending.get(channel);
    if (pending === undefined) return;
    throw outOfOrder(
      pending.properties === undefined
        ? 'expected content header for class 60, got non content header frame instead'
        : 'expected content body, got non content body frame instead',
    );
  }

  #complete(channel: number, pending: PendingContent, properties: Buffer, body: Buffer): void {
    this.#pending.delete(channel);
    pending.claim?.release();
    if (pending.body !== undefined) this.#heldBytes -= pending.received;
    this.#sink.onPublish(channel, pending.publish, properties, body);
  }

  /** The memory budget does not count a beginning, so a connection keeps only one at a time. */
  #keepBeginning(pending: PendingContent, piece: Buffer): void {
    if (pending.received === piece.length && this.#pending.size === 1)
      pending.beginning = new GrowingBuffer(OVERSIZE_BEGINNING_BYTES);
    const { beginning } = pending;
    beginning?.append(piece, 0, Math.min(piece.length, OVERSIZE_BEGINNING_BYTES - beginning.length));
  }

  #discard(channel: number, pending: PendingContent, properties: Buffer): void {
    this.#pending.delete(channel);
    pending.claim?.release();
    const beginning = pending.beginning?.view() ?? Buffer.alloc(0);
    this.#sink.onOversize(channel, pending.publish, { size: pending.size, properties, beginning });
  }

  #publishMethod(buffer: Buffer, start: number, end: number): PublishMethod {
    if (this.#lastPublish !== undefined && sameBytes(this.#lastPublishBytes, buffer, start, end))
      return this.#lastPublish;
    const method = decodeMethod(buffer, start, end);
    if (method.name !== 'basic.publish') throw new ReplyError(505, 'expected basic.publish');
    const bytes = this.#copier.copy(buffer.subarray(start, end));
    this.#lastPublishBytes = bytes;
    // The route lies between the class, method and ticket (6 bytes) and the final octet of flags.
    this.#lastPublish = { args: method.args, route: bytes.subarray(6, bytes.length - 1) };
    return this.#lastPublish;
  }

  #propertyBytes(buffer: Buffer, start: number, end: number): Buffer {
    if (!sameBytes(this.#lastProperties, buffer, start, end)) {
      // A copy, so that a stored message does not hold a whole read's buffer through its properties.
      this.#lastProperties = this.#copier.copy(buffer.subarray(start, end));
    }
    return this.#lastProperties;
  }
}

/** The error for an unexpected frame within a publish. */
function outOfOrder(explanation: string): ReplyError {
  return new ReplyError(505, explanation, { culprit: shapeOf('basic.publish') });
}

/** Whether `known` is what `buffer` holds in the range. Compared from the end, where keys and ids differ first. */
function sameBytes(known: Buffer, buffer: Buffer, start: number, end: number): boolean {
  const length = known.length;
  if (length !== end - start) return false;
  if (length > COMPARE_BYTES_MAX) return known.compare(buffer, start, end) === 0;
  for (let i = length - 1; i >= 0; i--) {
    if (known[i] !== buffer[start + i]) return false;
  }
  return true;
}

/** Above this, the call into native code is cheaper than the loop. */
const COMPARE_BYTES_MAX = 128;
