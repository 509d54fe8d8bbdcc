import { isUtf8 } from 'node:buffer';
import { GrowingBuffer } from '../../../../base/growing-buffer.ts';
import type { Frame, Version } from './frame.ts';

export interface FrameLimits {
  readonly headBytes: number;
  readonly headers: number;
  readonly bodyBytes: number;
}

/** The input is not STOMP. The start of the next frame cannot be found after it. */
export class FrameError extends Error {}

export class BodyTooLarge extends FrameError {
  /** Its body holds what has arrived. */
  readonly frame: Frame;
  /** The announced size, or what has arrived of a body without one. */
  readonly bodyBytes: number;

  constructor(frame: Frame, bodyBytes: number, bytesMax: number) {
    super(`message size ${bodyBytes} is larger than configured max size ${bytesMax}`);
    this.frame = frame;
    this.bodyBytes = bodyBytes;
  }
}

interface Head extends Omit<Frame, 'body'> {
  readonly bytes: number;
  readonly contentLength: number | undefined;
}

const LF = 0x0a;
const CR = 0x0d;
const NO_BYTES = Buffer.alloc(0);
const UNESCAPED: Readonly<Record<string, string>> = { '\\\\': '\\', '\\c': ':', '\\n': '\n', '\\r': '\r' };

/** Splits a byte stream into frames. Each byte is scanned once, however the stream is cut. */
export class FrameParser {
  /** Both may change between frames. */
  limits: FrameLimits;
  version: Version = '1.2';
  #bytes: Buffer = NO_BYTES;
  /** Holds `#bytes` while a frame arrives in pieces. */
  #collected: GrowingBuffer | undefined;
  /** Where the current frame begins, and how many of its bytes have been searched for the end of the head or of the body. */
  #start = 0;
  #scanned = 0;
  #head: Head | undefined;

  constructor(limits: FrameLimits) {
    this.limits = limits;
  }

  /** The bytes that `next` has not returned yet. */
  get pendingBytes(): number {
    return this.#bytes.length - this.#start;
  }

  push(chunk: Buffer): void {
    if (this.pendingBytes === 0) {
      this.#collected = undefined;
      this.#bytes = chunk;
    } else {
      if (this.#collected === undefined || this.#start > 0) {
        this.#collected = new GrowingBuffer();
        this.#collected.append(this.#bytes, this.#start, this.#bytes.length);
      }
      this.#collected.append(chunk, 0, chunk.length);
      this.#bytes = this.#collected.view();
    }
    this.#start = 0;
  }

  /** The next whole frame, if there is one. Throws `FrameError`. */
  next(): Frame | undefined {
    const head = (this.#head ??= this.#readHead());
    if (head === undefined) {
      if (this.pendingBytes === 0) this.clear();
      return undefined;
    }
    const { command, headers, contentLength } = head;
    const bytes = this.#bytes;
    const bodyAt = this.#start + head.bytes;
    let end =
      contentLength === undefined ? bytes.indexOf(0, this.#start + this.#scanned) : bodyAt + contentLength;
    if (end < 0) end = bytes.length;
    if (end - bodyAt > this.limits.bodyBytes) {
      const frame = { command, headers, body: bytes.subarray(bodyAt, end) };
      throw new BodyTooLarge(frame, end - bodyAt, this.limits.bodyBytes);
    }
    if (end >= bytes.length) {
      this.#scanned = this.pendingBytes;
      return undefined;
    }
    if (bytes[end] !== 0) throw new FrameError('the body is longer than its content-length');
    this.#start = end + 1;
    this.#scanned = 0;
    this.#head = undefined;
    return { command, headers, body: bytes.subarray(bodyAt, end) };
  }

  /** Forgets all input. */
  clear(): void {
    this.#bytes = NO_BYTES;
    this.#collected = undefined;
    this.#start = 0;
    this.#scanned = 0;
    this.#head = undefined;
  }

  #readHead(): Head | undefined {
    const bytes = this.#bytes;
    let start = this.#start;
    // Line ends between frames are heartbeats, and some clients send a second NUL.
    if (this.#scanned === 0) while (bytes[start] === LF || bytes[start] === CR || bytes[start] === 0) start++;
    this.#start = start;
    const limit = Math.min(bytes.length, start + this.limits.headBytes);
    for (let at = start + this.#scanned; at < limit; at++) {
      const byte = bytes[at];
      if (byte === 0) throw new FrameError('the frame ends before the empty line that follows its headers');
      if (byte !== LF || (bytes[at - 1] !== LF && (bytes[at - 1] !== CR || bytes[at - 2] !== LF))) continue;
      this.#scanned = at + 1 - start;
      return this.#parseHead(start, at + 1);
    }
    if (limit - start === this.limits.headBytes) {
      throw new FrameError(
        `the command and the headers of a frame have at most ${this.limits.headBytes} bytes`,
      );
    }
    this.#scanned = limit - start;
    return undefined;
  }

  #parseHead(start: number, end: number): Head {
    const text = this.#bytes.toString('utf8', start, end);
    if (text.includes('\uFFFD') && !isUtf8(this.#bytes.subarray(start, end))) {
      throw new FrameError('the headers are not UTF-8');
    }
    const lines = text.split(text.includes('\r') ? /\r?\n/ : '\n');
    // The first line is the command, and the empty line leaves two empty parts.
    if (lines.length - 3 > this.limits.headers) {
      throw new FrameError(`a frame has at most ${this.limits.headers} headers`);
    }
    const command = lines[0] as string;
    const isOld = this.version === '1.0';
    const hasEscapes = !isOld && command !== 'CONNECT' && text.includes('\\');
    const headers = new Map<string, string>();
    for (let i = 1; i < lines.length - 2; i++) {
      const line = lines[i] as string;
      const colon = line.indexOf(':');
      if (colon < 0) throw new FrameError(`the header line '${line.slice(0, 100)}' has no colon`);
      let name = line.slice(0, colon);
      let value = line.slice(colon + 1);
      if (hasEscapes) [name, value] = [unescaped(name), unescaped(value)];
      if (!headers.has(name)) headers.set(name, isOld ? value.trimStart() : value);
    }
    return { command, headers, bytes: end - start, contentLength: lengthIn(headers.get('content-length')) };
  }
}

function unescaped(text: string): string {
  return text.replace(/\\.?/gs, (sequence) => {
    const character = UNESCAPED[sequence];
    if (character === undefined) throw new FrameError(`'${sequence}' in a header is not an escape sequence`);
    return character;
  });
}

function lengthIn(header: string | undefined): number | undefined {
  if (header === undefined) return undefined;
  if (!/^ *\d{1,15} *$/.test(header)) throw new FrameError('content-length is not a number of bytes');
  return Number(header);
}
