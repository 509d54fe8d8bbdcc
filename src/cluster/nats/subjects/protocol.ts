// NATS's client protocol (docs.nats.io, "Client Protocol"), as far as one subscription and publishing without headers need it.
import type { ByteWriter } from '../../../base/bytes.js';

const [LF, CR, SPACE, ZERO] = [0x0a, 0x0d, 0x20, 0x30];
/** First letters of `MSG` and `HMSG`. */
const [MSG, HMSG] = [0x4d, 0x48];
const CRLF_BYTES = 2;
const NO_RESPONDERS = 'NATS/1.0 503';

/** What a server says. */
export interface ServerListener {
  /** `INFO`, with its JSON. */
  info(json: string): void;
  /** A view of the reader's buffer. */
  message(payload: Buffer): void;
  noResponders(subject: string): void;
  ping(): void;
  pong(): void;
  /** `-ERR`, or a message that was passed over. */
  error(text: string): void;
}

/** Reads what a server sends from one buffer, which the socket fills: nothing is allocated for the bytes. */
export class ProtocolReader {
  readonly #buffer: Buffer;
  readonly #listener: ServerListener;
  /** Bytes at its start of something that is not whole yet. */
  #held = 0;
  /** Still to come of a message that the buffer cannot hold. */
  #skipped = 0;

  constructor(capacity: number, listener: ServerListener) {
    this.#buffer = Buffer.allocUnsafeSlow(capacity);
    this.#listener = listener;
  }

  /** Where the next bytes go; never empty. */
  get room(): Buffer {
    return this.#buffer.subarray(this.#held);
  }

  /** So many bytes were put into `room`. Throws RangeError at what no server says. */
  filled(bytes: number): void {
    const end = this.#held + bytes;
    let at = 0;
    for (let next = this.#step(at, end); next > at; next = this.#step(at, end)) at = next;
    this.#held = end - at;
    if (this.#held === this.#buffer.length) throw new RangeError('A NATS protocol line is too long');
    this.#buffer.copyWithin(0, at, end);
  }

  /** For bytes that were read elsewhere. Throws as `filled`. */
  push(chunk: Buffer): void {
    for (let at = 0; at < chunk.length;) {
      const bytes = chunk.copy(this.#buffer, this.#held, at);
      at += bytes;
      this.filled(bytes);
    }
  }

  /** Gives where the next operation begins; `at` when this one is not whole. */
  #step(at: number, end: number): number {
    const buffer = this.#buffer;
    if (this.#skipped > 0) {
      const bytes = Math.min(this.#skipped, end - at);
      this.#skipped -= bytes;
      return at + bytes;
    }
    let body = at;
    while (body < end && buffer[body] !== LF) body++;
    if (body++ === end) return at;
    const lineEnd = body - CRLF_BYTES;
    if (buffer[at] !== MSG && buffer[at] !== HMSG) {
      this.#control(buffer.toString('utf8', at, lineEnd));
      return body;
    }
    const size = lastNumber(buffer, at, lineEnd);
    const next = body + size + CRLF_BYTES;
    if (next - at > buffer.length) {
      this.#skipped = size + CRLF_BYTES;
      this.#listener.error(`Skipped an oversized message of ${size} bytes`);
      return body;
    }
    if (next > end) return at;
    if (buffer[at] === MSG) this.#listener.message(buffer.subarray(body, body + size));
    else this.#withHeaders(buffer.toString('utf8', at, lineEnd), buffer.subarray(body, body + size));
    return next;
  }

  /** `HMSG <subject> <sid> [reply] <bytes of headers> <bytes>`. A server may add headers to what crosses accounts. */
  #withHeaders(line: string, bytes: Buffer): void {
    const words = line.split(' ');
    if (bytes.toString('latin1', 0, NO_RESPONDERS.length) === NO_RESPONDERS)
      this.#listener.noResponders(words[1] ?? '');
    else this.#listener.message(bytes.subarray(Number(words.at(-2))));
  }

  #control(line: string): void {
    if (line === 'PING') this.#listener.ping();
    else if (line === 'PONG') this.#listener.pong();
    else if (line.startsWith('INFO ')) this.#listener.info(line.slice('INFO '.length));
    else if (line.startsWith('-ERR ')) this.#listener.error(line.slice('-ERR '.length));
    else if (line !== '+OK') throw new RangeError('The server does not speak the NATS protocol');
  }
}

function lastNumber(buffer: Buffer, start: number, end: number): number {
  let value = 0;
  let at = end - 1;
  for (let weight = 1; at > start && buffer[at] !== SPACE; at--, weight *= 10) {
    const digit = (buffer[at] as number) - ZERO;
    if (digit < 0 || digit > 9) break;
    value += digit * weight;
  }
  if (at === end - 1 || buffer[at] !== SPACE) throw new RangeError('A NATS message has no valid size');
  return value;
}

/** A line of the protocol, without its end. */
export function writeLine(w: ByteWriter, line: string): void {
  w.reserve(line.length * 3 + CRLF_BYTES);
  w.length += w.buffer.write(line, w.length);
  w.buffer[w.length++] = CR;
  w.buffer[w.length++] = LF;
}

/** `PUB`; `route` is the subject, and behind a space that for answers, if any. */
export function writePublish(w: ByteWriter, route: string, head: Uint8Array, payload: Uint8Array): void {
  writeLine(w, `PUB ${route} ${head.length + payload.length}`);
  w.bytes(head);
  w.bytes(payload);
  w.u8(CR);
  w.u8(LF);
}
