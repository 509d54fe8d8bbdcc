import { isTable, type Table } from '../../../../input/schemas/read.ts';
import { NotKnown, notKnown } from '../../../kit/not-known.ts';

/** Each unknown part of a text is replaced by its reason between these characters, which are reserved for private use. */
const [OPEN, CLOSE] = ['\ue000', '\ue001'];
const GAP = /\ue000([^\ue001]*)\ue001/;

/**
 * A text with an unknown part. The name of a queue begins with that of its namespace, which is often made by `uniqueString`, and the
 * rest of it must stay usable.
 */
export function gapFor({ message }: NotKnown): string {
  return OPEN + Buffer.from(message).toString('hex') + CLOSE;
}

/** The text with a question mark for each unknown part. */
export function withoutGaps(text: string): string {
  return text.replace(new RegExp(GAP, 'g'), '?');
}

/** One of two objects. Only the keys that it may have are known. */
export class EitherObject extends NotKnown {
  readonly keys: readonly string[];

  constructor({ message }: NotKnown, objects: readonly Table[]) {
    super(message);
    this.keys = objects.flatMap((one) => Object.keys(one));
  }
}

/** Like `tableOf`, for an object that is merged with others. It makes only its own keys unknown. */
export function mergedTableOf(value: unknown): Table {
  return value instanceof EitherObject
    ? Object.fromEntries(value.keys.map((key) => [key, value]))
    : tableOf(value);
}

/** Throws NotKnown if the value itself is unknown, or is a text with an unknown part. */
export function known<T>(value: T): Exclude<T, NotKnown> {
  if (value instanceof NotKnown) throw value;
  const gap = typeof value === 'string' ? GAP.exec(value) : null;
  if (gap !== null) notKnown(Buffer.from(gap[1] ?? '', 'hex').toString());
  return value as Exclude<T, NotKnown>;
}

/** Like `known`, for every part of the value. Its size must have been checked. */
export function allKnown(value: unknown): unknown {
  const own = known(value);
  if (Array.isArray(own)) own.forEach(allKnown);
  else if (isTable(own)) Object.entries(own).flat().forEach(allKnown);
  return own;
}

export function convertToString(value: unknown): string {
  const own = known(value);
  if (typeof own === 'boolean') return own ? 'True' : 'False';
  return typeof own === 'string' || typeof own === 'number'
    ? String(own)
    : notKnown('an expression needs a string');
}

export function numberOf(value: unknown): number {
  const own = known(value);
  return typeof own === 'number' || (typeof own === 'string' && /^-?\d+$/.test(own))
    ? Number(own)
    : notKnown('an expression needs a number');
}

export function flagOf(value: unknown): boolean {
  const word = typeof value === 'number' ? String(value !== 0) : convertToString(value).toLowerCase();
  return word === 'true' || word === 'false'
    ? word === 'true'
    : notKnown('an expression needs true or false');
}

export function listOf(value: unknown): readonly unknown[] {
  const own = known(value);
  return Array.isArray(own) ? own : notKnown('an expression needs an array');
}

export function tableOf(value: unknown): Table {
  const own = known(value);
  return isTable(own) ? own : notKnown('an expression needs an object');
}

/** ARM ignores the case of names. */
export function field(table: unknown, name: string): unknown {
  if (!isTable(table)) return undefined;
  if (Object.hasOwn(table, name)) return table[name];
  return Object.entries(table).find(([key]) => key.toLowerCase() === name.toLowerCase())?.[1];
}
