import { JsonPruner } from './json-pruner.ts';
import type { Steps } from './slices.ts';

/** The bytes of one JSON value. */
export interface JsonSpan {
  readonly start: number;
  readonly end: number;
  /** The number of items or members, for an array or an object. */
  readonly items: number;
}

/** The scanner yields after this many bytes, which take about a millisecond. */
const BYTES_PER_STEP = 64 * 1024;
/** A document that is nested more deeply is not searched by field. */
const DEPTH_MAX = 256;
/** Longer numbers are not read. No program writes them. */
const SCALAR_BYTES_MAX = 64 * 1024;
/** JSON needs at most this many bytes for one UTF-16 code unit, as in `\u00e4`. */
const ESCAPE_BYTES_MAX = 6;

const [QUOTE, COMMA, COLON, BACKSLASH] = [0x22, 0x2c, 0x3a, 0x5c];
const [OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];
const SCALAR = /^(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)$/;
const SHORT_ESCAPES = new Set(Buffer.from('"\\/bfnrt'));
const UNICODE_ESCAPE = /^u[\da-fA-F]{4}/;

type Expected = 'value' | 'name' | 'colon' | 'separator' | 'end';

interface Container {
  readonly isArray: boolean;
  readonly start: number;
  /** The path leads to this container or through it. */
  readonly isOnPath: boolean;
  items: number;
}

/**
 * Finds the value at a path of member names and array indexes. Returns undefined if there is none, or if the bytes are not JSON. Of
 * members with the same name, the last one counts. Unlike `JSON.parse`, it builds no values and can be paused.
 */
export function* findJsonValue(bytes: Buffer, path: readonly string[]): Steps<JsonSpan | undefined> {
  const scanner = new Scanner(bytes, path);
  while (scanner.step()) yield;
  return scanner.result;
}

/** The JSON without the members, at any level, whose names are not wanted. Undefined as for `findJsonValue`. */
export function* pruneJson(bytes: Buffer, isWanted: (name: string) => boolean): Steps<Buffer | undefined> {
  const pruner = new JsonPruner(bytes, isWanted);
  const scanner = new Scanner(bytes, [], pruner);
  while (scanner.step()) yield;
  return scanner.result && pruner.finish();
}

class Scanner {
  readonly #pruner: JsonPruner | undefined;
  readonly #bytes: Buffer;
  readonly #path: readonly string[];
  readonly #open: Container[] = [];
  #expected: Expected = 'value';
  #at: number;
  /** The position of the opening quote while the scanner is inside a string, and otherwise -1. */
  #stringStart = -1;
  /** Whether the path leads to the value that comes next, or through it. */
  #isOnPath = true;
  #found: JsonSpan | undefined;

  constructor(bytes: Buffer, path: readonly string[], pruner?: JsonPruner) {
    this.#pruner = pruner;
    // A byte order mark is ignored, as RFC 8259 allows.
    this.#at = bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf ? 3 : 0;
    this.#bytes = bytes;
    this.#path = path;
  }

  get result(): JsonSpan | undefined {
    return this.#expected === 'end' ? this.#found : undefined;
  }

  /** Returns false at the end of the bytes, and at the first that is not valid. */
  step(): boolean {
    const end = Math.min(this.#bytes.length, this.#at + BYTES_PER_STEP);
    while (this.#at < end) {
      if (this.#stringStart < 0 ? this.#readToken() : this.#readString(end)) continue;
      this.#found = undefined;
      return false;
    }
    return this.#at < this.#bytes.length;
  }

  #readToken(): boolean {
    const start = this.#at++;
    const byte = this.#bytes[start] as number;
    const expected = this.#expected;
    if (isSpace(byte)) return true;
    if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) return this.#close(byte === CLOSE_ARRAY);
    if (expected === 'separator') {
      this.#beginItem();
      return byte === COMMA;
    }
    if (expected === 'colon') {
      this.#expected = 'value';
      return byte === COLON;
    }
    if (byte === QUOTE) this.#stringStart = start;
    if (expected !== 'value' || byte === QUOTE) return expected !== 'end' && byte === QUOTE;
    if (byte !== OPEN_ARRAY && byte !== OPEN_OBJECT) return this.#readScalar(start);
    this.#open.push({ isArray: byte === OPEN_ARRAY, start, isOnPath: this.#isOnPath, items: 0 });
    this.#beginItem();
    return this.#open.length <= DEPTH_MAX;
  }

  #beginItem(): void {
    const { isArray, isOnPath, items } = this.#open.at(-1) as Container;
    this.#expected = isArray ? 'value' : 'name';
    this.#isOnPath = isArray && isOnPath && this.#path[this.#open.length - 1] === String(items);
  }

  #close(isArray: boolean): boolean {
    const container = this.#open.pop();
    if (container?.isArray !== isArray) return false;
    const isEmpty = container.items === 0 && this.#expected === (isArray ? 'value' : 'name');
    // After a name and its colon, an object expects a value, so it does not count as empty.
    if (!isEmpty && this.#expected !== 'separator') return false;
    this.#isOnPath = container.isOnPath;
    this.#endValue(container.start, container.items);
    return true;
  }

  #readScalar(start: number): boolean {
    const bytes = this.#bytes;
    const end = Math.min(bytes.length, start + SCALAR_BYTES_MAX);
    while (this.#at < end && !endsScalar(bytes[this.#at] as number)) this.#at++;
    this.#endValue(start, 0);
    return SCALAR.test(bytes.toString('latin1', start, this.#at));
  }

  #readString(end: number): boolean {
    const bytes = this.#bytes;
    while (this.#at < end) {
      const byte = bytes[this.#at++] as number;
      if (byte === QUOTE) {
        this.#endString();
        return true;
      }
      if (byte < 0x20) return false;
      if (byte !== BACKSLASH) continue;
      if (SHORT_ESCAPES.has(bytes[this.#at++] as number)) continue;
      if (!UNICODE_ESCAPE.test(bytes.toString('latin1', this.#at - 1, this.#at + 4))) return false;
    }
    return true;
  }

  #endString(): void {
    const start = this.#stringStart;
    this.#stringStart = -1;
    if (this.#expected === 'value') {
      this.#endValue(start, 0);
      return;
    }
    this.#expected = 'colon';
    this.#pruner?.name(start, this.#at, this.#open.length);
    const name = this.#open.at(-1)?.isOnPath === true ? this.#path[this.#open.length - 1] : undefined;
    this.#isOnPath = name !== undefined && isJsonString(this.#bytes.subarray(start, this.#at), name);
    // A later member replaces an earlier one of the same name, with all that was found inside it.
    if (this.#isOnPath) this.#found = undefined;
  }

  #endValue(start: number, items: number): void {
    this.#pruner?.valueEnd(this.#at, this.#open.length);
    if (this.#isOnPath && this.#open.length === this.#path.length)
      this.#found = { start, end: this.#at, items };
    const parent = this.#open.at(-1);
    if (parent !== undefined) parent.items++;
    this.#expected = parent === undefined ? 'end' : 'separator';
  }
}

/** Whether a valid JSON value is this string. A value that is too long to be it is not decoded. */
export function isJsonString(value: Buffer, text: string): boolean {
  const fits = value.length >= text.length + 2 && value.length <= text.length * ESCAPE_BYTES_MAX + 2;
  return fits && JSON.parse(value.toString()) === text;
}

function isSpace(byte: number): boolean {
  return byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09;
}

function endsScalar(byte: number): boolean {
  return byte === COMMA || byte === CLOSE_ARRAY || byte === CLOSE_OBJECT || isSpace(byte);
}
