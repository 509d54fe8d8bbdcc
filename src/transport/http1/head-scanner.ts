import { CLASS_OF_BYTE, COLON, CR, FIELD, LF, SPACE, TAB, TARGET, TOKEN } from './characters.ts';
import { HttpRefusal } from './refusal.ts';
import { RequestHead } from './request-head.ts';

/** The longest method name that is accepted. */
const METHOD_BYTES_MAX = 32;
/** Empty lines before a request line that are skipped (RFC 9112 section 2.2), in bytes. */
const LEADING_BYTES_MAX = 4;
/** The most header fields in a request. */
const FIELDS_MAX = 500;

const LEADING = 0;
const LEADING_LF = 1;
const METHOD = 2;
const IN_TARGET = 3;
const VERSION = 4;
const LINE_START = 5;
const NAME = 6;
const VALUE_START = 7;
const VALUE = 8;
const VALUE_LF = 9;
const END_LF = 10;

const VERSION_START = Buffer.from('HTTP/');
/** Positions in `HTTP/1.1\r\n`. */
const MAJOR_AT = 5;
const POINT_AT = 6;
const MINOR_AT = 7;
const CR_AT = 8;
const POINT = 0x2e;
const ZERO = 0x30;
const ONE = 0x31;
const NINE = 0x39;

/**
 * Scans the request line and the header fields. It reads each byte once, however the input is split, and refuses at the
 * first invalid byte (RFC 9112): a bare CR or LF, NUL, a folded line, or white space before a colon.
 */
export class HeadScanner {
  readonly #bytesMax: number;
  #state = LEADING;
  /** All offsets are relative to the first byte of the head. */
  #at = 0;
  #base = 0;
  #start = 0;
  #methodStart = 0;
  #methodEnd = 0;
  #targetEnd = 0;
  #minorVersion = 1;
  #fields: number[] = [];

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Whether a request line has begun and the head is not complete yet. */
  get begun(): boolean {
    return this.#state >= METHOD;
  }

  /** Bytes of the head taken so far. */
  get length(): number {
    return this.#at;
  }

  /**
   * Continues scanning the head that starts at `bytes[from]`. Returns true if it is complete, and `finish` then returns
   * it. Throws HttpRefusal.
   */
  scan(bytes: Buffer, from: number): boolean {
    const end = Math.min(bytes.length, from + this.#bytesMax);
    let at = from + this.#at;
    this.#base = from;
    while (at < end) {
      switch (this.#state) {
        case METHOD:
          at = this.#scanMethod(bytes, at, end);
          break;
        case IN_TARGET:
          at = this.#scanTarget(bytes, at, end);
          break;
        case NAME:
          at = this.#scanName(bytes, at, end);
          break;
        case VALUE:
          at = this.#scanValue(bytes, at, end);
          break;
        case END_LF:
          if (bytes[at] !== LF) throw malformed('a bare CR');
          this.#at = at + 1 - from;
          return true;
        default:
          at += this.#take(bytes[at] ?? 0, at - from);
      }
    }
    this.#at = at - from;
    if (this.#at < this.#bytesMax) return false;
    if (this.#state <= VERSION) throw new HttpRefusal(414, 'the request target is too long');
    throw new HttpRefusal(431, 'the fields are too large');
  }

  /** Returns the complete head at `bytes[from]` and resets the scanner. */
  finish(bytes: Buffer, from: number): RequestHead {
    const text = bytes.toString('latin1', from, from + this.#at);
    const head = new RequestHead({
      method: text.slice(this.#methodStart, this.#methodEnd),
      target: text.slice(this.#methodEnd + 1, this.#targetEnd),
      minorVersion: this.#minorVersion,
      text,
      fields: this.#fields,
    });
    this.#state = LEADING;
    this.#at = 0;
    this.#fields = [];
    return head;
  }

  #scanMethod(bytes: Buffer, start: number, end: number): number {
    const at = skip(bytes, start, end, TOKEN);
    const size = at - this.#base - this.#methodStart;
    if (size > METHOD_BYTES_MAX) throw malformed('the method is too long');
    if (at === end) return at;
    if (size === 0 || bytes[at] !== SPACE) throw malformed('no method');
    this.#methodEnd = at - this.#base;
    this.#state = IN_TARGET;
    return at + 1;
  }

  #scanTarget(bytes: Buffer, start: number, end: number): number {
    const at = skip(bytes, start, end, TARGET);
    if (at === end) return at;
    if (at - this.#base === this.#methodEnd + 1 || bytes[at] !== SPACE) throw malformed('no request target');
    this.#targetEnd = at - this.#base;
    this.#state = VERSION;
    return at + 1;
  }

  #scanName(bytes: Buffer, start: number, end: number): number {
    const at = skip(bytes, start, end, TOKEN);
    if (at === end) return at;
    if (at - this.#base === this.#start || bytes[at] !== COLON) throw malformed('a field without a name');
    this.#fields.push(this.#start, at - this.#base);
    this.#state = VALUE_START;
    return at + 1;
  }

  #scanValue(bytes: Buffer, start: number, end: number): number {
    const at = skip(bytes, start, end, FIELD);
    if (at === end) return at;
    if (bytes[at] !== CR) throw malformed('a control character in a field');
    let last = at;
    while (last - this.#base > this.#start && isBlank(bytes[last - 1])) last--;
    this.#fields.push(this.#start, last - this.#base);
    this.#state = VALUE_LF;
    return at + 1;
  }

  /**
   * Handles one byte in the states between tokens. Returns 1 if it consumed the byte, or 0 to leave it to the next
   * state.
   */
  #take(byte: number, at: number): 0 | 1 {
    switch (this.#state) {
      case LEADING:
        if (byte === CR && at < LEADING_BYTES_MAX) {
          this.#state = LEADING_LF;
          return 1;
        }
        this.#methodStart = at;
        this.#state = METHOD;
        return 0;
      case LEADING_LF:
        if (byte !== LF) throw malformed('a bare CR');
        this.#state = LEADING;
        return 1;
      case VERSION:
        this.#takeVersion(byte, at - this.#targetEnd - 1);
        return 1;
      case LINE_START:
        this.#startLine(byte, at);
        return byte === CR ? 1 : 0;
      case VALUE_START:
        if (isBlank(byte)) return 1;
        this.#start = at;
        this.#state = VALUE;
        return 0;
      case VALUE_LF:
        if (byte !== LF) throw malformed('a bare CR');
        this.#state = LINE_START;
        return 1;
      default:
        return 1;
    }
  }

  #startLine(byte: number, at: number): void {
    if (byte === CR) {
      this.#state = END_LF;
      return;
    }
    if (isBlank(byte)) throw malformed('a folded field');
    if (this.#fields.length >= FIELDS_MAX * 4) throw new HttpRefusal(431, 'too many fields');
    this.#start = at;
    this.#state = NAME;
  }

  #takeVersion(byte: number, at: number): void {
    const isDigit = byte >= ZERO && byte <= NINE;
    if (at < MAJOR_AT ? byte !== VERSION_START[at] : (at === MAJOR_AT || at === MINOR_AT) && !isDigit) {
      throw malformed('no HTTP version');
    }
    if (at === MAJOR_AT && byte !== ONE) throw new HttpRefusal(505, 'another HTTP version');
    if (at === POINT_AT && byte !== POINT) throw malformed('no HTTP version');
    if (at === MINOR_AT) {
      if (byte > ONE) throw new HttpRefusal(505, 'another HTTP version');
      this.#minorVersion = byte - ZERO;
    }
    if (at === CR_AT && byte !== CR) throw malformed('no end of the request line');
    if (at > CR_AT) {
      if (byte !== LF) throw malformed('a bare CR');
      this.#state = LINE_START;
    }
  }
}

/** The first offset from `start` whose byte is not in the class, or `end` if there is none. */
function skip(bytes: Buffer, start: number, end: number, ofClass: number): number {
  const classes = CLASS_OF_BYTE;
  let at = start;
  while (at < end && ((classes[bytes[at] as number] as number) & ofClass) !== 0) at++;
  return at;
}

function isBlank(byte: number | undefined): boolean {
  return byte === SPACE || byte === TAB;
}

function malformed(reason: string): HttpRefusal {
  return new HttpRefusal(400, reason);
}
