import { STATUS_CODES } from 'node:http';
import type { Clock } from '../../../base/clock.js';

const STATUS_LINES: ReadonlyMap<number, string> = new Map(
  Object.entries(STATUS_CODES).map(([status, reason]) => [
    Number(status),
    `HTTP/1.1 ${status} ${reason ?? ''}\r\n`,
  ]),
);

export const CONTINUE = 'HTTP/1.1 100 Continue\r\n\r\n';

export interface ResponseHead {
  readonly status: number;
  /** Name, value, name, value… */
  readonly headers: readonly string[];
  /** Undefined for answers that have no body by their status. */
  readonly contentLength: number | undefined;
  /** Says that the connection goes on after this answer; else that it ends. */
  readonly keepAlive: boolean;
}

/** Writes heads of answers. The part that is the same for a second is made once a second. */
export class ResponseHeads {
  readonly #clock: Clock;
  #second = Number.NaN;
  #keepAliveEnd = '';
  #closeEnd = '';
  /** Names and values of the head before, which passed: most are the very same strings again. */
  readonly #passed: string[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The head with the empty line that ends it, in ASCII. Throws RangeError for a header that would break it. */
  write({ status, headers, contentLength, keepAlive }: ResponseHead): string {
    let out = STATUS_LINES.get(status) ?? `HTTP/1.1 ${status} \r\n`;
    for (let i = 0; i + 1 < headers.length; i += 2) {
      out += this.#checked(headers, i) + ': ' + this.#checked(headers, i + 1) + '\r\n';
    }
    if (contentLength !== undefined) out += 'Content-Length: ' + String(contentLength) + '\r\n';
    const second = Math.floor(this.#clock.now() / 1000);
    if (second !== this.#second) this.#remember(second);
    return out + (keepAlive ? this.#keepAliveEnd : this.#closeEnd);
  }

  #checked(headers: readonly string[], at: number): string {
    const text = headers[at] ?? '';
    if (text !== this.#passed[at] && NOT_PLAIN.test(text))
      throw new RangeError('A response header contains an invalid character');
    return (this.#passed[at] = text);
  }

  #remember(second: number): void {
    this.#second = second;
    const date = `Date: ${new Date(second * 1000).toUTCString()}\r\n`;
    this.#keepAliveEnd = `${date}Connection: keep-alive\r\n\r\n`;
    this.#closeEnd = `${date}Connection: close\r\n\r\n`;
  }
}

/** Anything but printable ASCII: what ends a line, or is more than a byte. */
const NOT_PLAIN = /[^ -~]/;
