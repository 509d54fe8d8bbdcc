import { STATUS_CODES } from 'node:http';
import type { Clock } from '../../base/clock.ts';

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
  /** Undefined for statuses that have no body. */
  readonly contentLength: number | undefined;
  /** Chooses between `Connection: keep-alive` and `Connection: close`. */
  readonly keepAlive: boolean;
}

/** Builds response heads. The part with the date is rebuilt only once a second. */
export class ResponseHeads {
  readonly #clock: Clock;
  #second = Number.NaN;
  #keepAliveEnd = '';
  #closeEnd = '';
  /** The validated header names and values of the previous head. Most repeat, and then need no new check. */
  readonly #validated: string[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the head in ASCII, including its final empty line. Throws RangeError for an invalid header. */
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
    if (text !== this.#validated[at] && NOT_PLAIN.test(text))
      throw new RangeError('A response header contains an invalid character');
    return (this.#validated[at] = text);
  }

  #remember(second: number): void {
    this.#second = second;
    const date = `Date: ${new Date(second * 1000).toUTCString()}\r\n`;
    this.#keepAliveEnd = `${date}Connection: keep-alive\r\n\r\n`;
    this.#closeEnd = `${date}Connection: close\r\n\r\n`;
  }
}

/** Matches anything but printable ASCII, such as a line break or a multi-byte character. */
const NOT_PLAIN = /[^ -~]/;
