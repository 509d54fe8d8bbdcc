import type { ByteReader, ByteWriter } from '../../base/bytes.ts';
import { BrokerError, TooLarge, type BrokerErrorOptions, type ErrorKind } from '../../core/errors.ts';
import { asUnknown, isInDoubt, NotHere } from '../partitions/partition.ts';

/**
 * A number is encoded as a varint: `ABSENT`, `DOUBLE` followed by eight bytes, or a non-negative integer plus `WHOLE`.
 */
const ABSENT = 0;
const DOUBLE = 1;
const WHOLE = 2;
const WHOLE_MAX = Number.MAX_SAFE_INTEGER - WHOLE;
const DOUBLE_BYTES = 8;
const double = Buffer.alloc(DOUBLE_BYTES);

/** Writes any number without loss, or undefined. Small integers take one byte. */
export function writeNumber(w: ByteWriter, value: number | undefined): void {
  if (value === undefined) w.u8(ABSENT);
  else if (value > 0 ? value <= WHOLE_MAX && Number.isInteger(value) : Object.is(value, 0))
    w.varint(value + WHOLE);
  else {
    w.u8(DOUBLE);
    double.writeDoubleLE(value);
    w.bytes(double);
  }
}

export function readOptionalNumber(r: ByteReader): number | undefined {
  const code = r.varint();
  if (code >= WHOLE) return code - WHOLE;
  if (code === ABSENT) return undefined;
  double.set(r.bytes(DOUBLE_BYTES));
  return double.readDoubleLE();
}

export function readNumber(r: ByteReader): number {
  const value = readOptionalNumber(r);
  if (value === undefined)
    throw new RangeError('A required number is missing in a message from another node');
  return value;
}

const Tag = { number: 0, false: 1, true: 2, text: 3, list: 4, record: 5, null: 6, bytes: 7 } as const;

/** Writes plain data. JSON is not used because it cannot represent Infinity, undefined or bytes. */
export function writeValue(w: ByteWriter, value: unknown): void {
  if (value === undefined || typeof value === 'number') {
    w.u8(Tag.number);
    writeNumber(w, value);
  } else if (typeof value === 'boolean') w.u8(value ? Tag.true : Tag.false);
  else if (value === null) w.u8(Tag.null);
  else if (typeof value === 'string') {
    w.u8(Tag.text);
    w.text(value);
  } else if (value instanceof Uint8Array) {
    w.u8(Tag.bytes);
    w.block(value);
  } else if (Array.isArray(value)) {
    w.u8(Tag.list);
    w.varint(value.length);
    for (const item of value) writeValue(w, item);
  } else if (typeof value === 'object') {
    const entries = Object.entries(value);
    w.u8(Tag.record);
    w.varint(entries.length);
    for (const [key, item] of entries) {
      w.text(key);
      writeValue(w, item);
    }
  } else throw new TypeError(`Cannot send a value of type ${typeof value} to another node`);
}

export function readValue(r: ByteReader): unknown {
  const tag = r.u8();
  switch (tag) {
    case Tag.number:
      return readOptionalNumber(r);
    case Tag.false:
    case Tag.true:
      return tag === Tag.true;
    case Tag.null:
      return null;
    case Tag.text:
      return r.text();
    case Tag.bytes:
      // A copy, because the link reuses its buffers.
      return Buffer.from(r.block());
    case Tag.list:
      return Array.from({ length: r.varint() }, () => readValue(r));
    case Tag.record:
      return Object.fromEntries(Array.from({ length: r.varint() }, () => [r.text(), readValue(r)]));
    default:
      throw new RangeError(`Unknown value tag ${tag} from another node`);
  }
}

/** Appended to the message of a `TooLarge` error, so that the reader can tell it from other `limit` errors. */
const TOO_LARGE_END = ' ';

/** Writes an error at the end of a frame. */
export function writeError(w: ByteWriter, error: BrokerError): void {
  writeErrorText(w, error);
  writeErrorCode(w, error);
}

export function writeErrorText(w: ByteWriter, error: BrokerError): void {
  w.text(error instanceof NotHere ? '' : error.kind);
  w.text(error instanceof TooLarge ? error.message + TOO_LARGE_END : error.message);
}

interface SentCode extends BrokerErrorOptions {
  /** In place of the code `outcome-unknown`. */
  readonly isInDoubt: boolean;
}

/** Codes are the last part of a frame. */
export function writeErrorCode(w: ByteWriter, error: BrokerError): void {
  const { errorCode, detail } = error;
  const code: SentCode = isInDoubt(error) ? { isInDoubt: true } : { errorCode, detail, isInDoubt: false };
  writeValue(w, code);
}

export interface ErrorText {
  readonly kind: ErrorKind | '';
  readonly text: string;
}

export function readErrorText(r: ByteReader): ErrorText {
  return { kind: r.text() as ErrorKind | '', text: r.text() };
}

/** Reads an error at the end of a frame, or only its code if its text came earlier. */
export function readError(r: ByteReader, { kind, text } = readErrorText(r)): BrokerError {
  const code = readValue(r) as SentCode;
  if (kind === '') return new NotHere(text);
  if (kind === 'limit' && text.endsWith(TOO_LARGE_END)) return new TooLarge(text.slice(0, -1), code);
  const error = new BrokerError(kind, text, code);
  return code.isInDoubt ? asUnknown(error) : error;
}

/** The size of the name table for one direction of a session. A full table is cleared. */
const NAMES_MAX = 4_096;
const NAME_CHARS_MAX = 1_024;
/** A name is encoded as a varint: `ONCE` and its text, `NEW` with its index and text, or its index plus `KNOWN`. */
const ONCE = 0;
const NEW = 1;
const KNOWN = 2;

/**
 * Writes a name in full the first time, and as an index after that. One `NamesIn` must read everything that this
 * writes, in the same order.
 */
export class NamesOut {
  readonly #codes = new Map<string, number>();
  #last: string | undefined;
  #lastCode = 0;

  write(w: ByteWriter, name: string): void {
    const code = name === this.#last ? this.#lastCode : this.#codes.get(name);
    if (code !== undefined) {
      this.#last = name;
      this.#lastCode = code;
      w.varint(code);
      return;
    }
    if (name.length > NAME_CHARS_MAX) w.u8(ONCE);
    else {
      if (this.#codes.size >= NAMES_MAX) this.forget();
      w.u8(NEW);
      w.varint(this.#codes.size);
      this.#codes.set(name, this.#codes.size + KNOWN);
    }
    w.text(name);
  }

  /** Clears the table. Call it when something that was written will never reach the reader. */
  forget(): void {
    this.#codes.clear();
    this.#last = undefined;
  }
}

export class NamesIn {
  readonly #names: string[] = [];

  read(r: ByteReader): string {
    const code = r.varint();
    if (code === ONCE) return r.text();
    const index = code === NEW ? r.varint() : code - KNOWN;
    if (code === NEW && index < NAMES_MAX) this.#names[index] = r.text();
    const name = this.#names[index];
    if (name === undefined) throw new RangeError(`Unknown name index ${index} from another node`);
    return name;
  }
}
