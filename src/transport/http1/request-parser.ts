import { GrowingBuffer } from '../../base/growing-buffer.ts';
import { BodyReader } from './body-reader.ts';
import { CHUNKED, framingOf, type Framing } from './framing.ts';
import { HeadScanner } from './head-scanner.ts';
import type { RequestHead } from './request-head.ts';

export interface RequestParserLimits {
  /** Request line and fields together. */
  readonly headerBytesMax: number;
  readonly bodyBytesMax: number;
}

/** A complete request. */
export interface ParsedRequest {
  readonly head: RequestHead;
  /** Undefined when it was over the limit; then no further request follows. */
  readonly body: Buffer | undefined;
  readonly keepAlive: boolean;
}

const NO_BYTES = Buffer.alloc(0);

/** Parses one connection's bytes into requests, one at a time on demand. It does no I/O. */
export class RequestParser {
  readonly #scanner: HeadScanner;
  readonly #reader: BodyReader;
  readonly #bodyBytesMax: number;
  /** What was fed and not yet used: `bytes[from..]`. */
  #bytes: Buffer = NO_BYTES;
  #from = 0;
  /** The buffer behind `#bytes`, when they had to be copied to join several chunks. */
  #held: GrowingBuffer | undefined;
  #head: RequestHead | undefined;
  #framing: Framing | undefined;
  #awaitsContinue = false;

  constructor(limits: RequestParserLimits) {
    this.#scanner = new HeadScanner(limits.headerBytesMax);
    this.#reader = new BodyReader(limits.bodyBytesMax);
    this.#bodyBytesMax = limits.bodyBytesMax;
  }

  /** Bytes that wait to be read. */
  get heldBytes(): number {
    return this.#bytes.length - this.#from;
  }

  /** How far the next request has been read. */
  get phase(): 'idle' | 'head' | 'body' {
    if (this.#head !== undefined) return 'body';
    return this.#scanner.begun ? 'head' : 'idle';
  }

  /** Returns whether the client waits for `100 Continue`, and clears that flag. */
  takeAwaitsContinue(): boolean {
    const awaits = this.#awaitsContinue;
    this.#awaitsContinue = false;
    return awaits;
  }

  /** Adds bytes. The caller must not modify them afterwards, because request bodies may be views of them. */
  feed(chunk: Buffer): void {
    if (this.#from === this.#bytes.length) {
      this.#bytes = chunk;
      this.#from = 0;
      this.#held = undefined;
      return;
    }
    // Consumed bytes are dropped. Otherwise a peer that never pauses would make the buffer grow without limit.
    if (this.#held === undefined || this.#from > 0) {
      this.#held = new GrowingBuffer();
      this.#held.append(this.#bytes, this.#from, this.#bytes.length);
      this.#from = 0;
    }
    this.#held.append(chunk, 0, chunk.length);
    this.#bytes = this.#held.view();
  }

  /** The head of the next request, or undefined while it is incomplete. Reads none of the body. Throws HttpRefusal. */
  head(): RequestHead | undefined {
    return this.#head ?? this.#readHead();
  }

  /** Whether, judging by its head, another request may follow the one being read. */
  get keepAlive(): boolean {
    const framing = this.#framing;
    return framing !== undefined && framing.keepAlive && framing.contentLength <= this.#bodyBytesMax;
  }

  /** Whether the client waits for `100 Continue` before it sends the body. */
  get awaitsContinue(): boolean {
    return this.#awaitsContinue;
  }

  /** Bytes collected of the body being read. */
  get bodyBytes(): number {
    return this.#reader.collectedBytes;
  }

  /** All of the body that the head announces has been fed already. */
  get hasWholeBody(): boolean {
    const length = this.#framing?.contentLength ?? CHUNKED;
    return length !== CHUNKED && length <= this.heldBytes;
  }

  /** Discards the body of the current request, which is then returned with an empty one. */
  discardBody(): void {
    this.#reader.discard();
  }

  /** The next whole request, or undefined while there is none. Throws HttpRefusal; then nothing more can be read. */
  next(): ParsedRequest | undefined {
    const head = this.head();
    const framing = this.#framing;
    if (head === undefined || framing === undefined) return undefined;
    const reader = this.#reader;
    if (!reader.done) this.#from = reader.read(this.#bytes, this.#from);
    if (!reader.done) return undefined;
    this.#head = undefined;
    this.#awaitsContinue = false;
    const { body } = reader;
    // An idle connection must not keep its last body in memory.
    reader.discard();
    return { head, body, keepAlive: framing.keepAlive && !reader.oversize };
  }

  /** Removes and returns the bytes after the last parsed request, for a protocol upgrade. */
  takeRest(): Buffer {
    const rest = this.#bytes.subarray(this.#from);
    this.#from = this.#bytes.length;
    return rest;
  }

  #readHead(): RequestHead | undefined {
    const scanner = this.#scanner;
    if (this.#from === this.#bytes.length || !scanner.scan(this.#bytes, this.#from)) return undefined;
    const { length } = scanner;
    const head = scanner.finish(this.#bytes, this.#from);
    this.#from += length;
    const framing = framingOf(head);
    this.#head = head;
    this.#framing = framing;
    this.#reader.start(framing.contentLength);
    this.#awaitsContinue = framing.expectsContinue && !this.#reader.done && this.heldBytes === 0;
    // A client that waits for `100 Continue` is refused before it sends an oversized body.
    if (this.#awaitsContinue && framing.contentLength > this.#bodyBytesMax) this.#reader.refuse();
    return head;
  }
}
