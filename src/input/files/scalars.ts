import { NUMBER_TEXT } from '../../base/exact-json.ts';

/** A YAML scalar without quotes. Its type is decided by the field it is for, so `007` can stay text. */
export class Unquoted {
  /** As it stands in the file. */
  readonly text: string;
  /** As YAML reads it. */
  readonly value: string | number | boolean;

  constructor(text: string, value: string | number | boolean) {
    this.text = text;
    this.value = value;
  }

  /** Undefined unless it is written as a number of JSON. */
  get [NUMBER_TEXT](): string | undefined {
    return typeof this.value === 'number' && /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i.test(this.text)
      ? this.text
      : undefined;
  }

  toJSON(): string | number | boolean {
    return this.value;
  }
}

const TRUE: ReadonlySet<string> = new Set(['true', '1', 'yes', 'y', 'on']);
const FALSE: ReadonlySet<string> = new Set(['false', '0', 'no', 'n', 'off']);

/** The text of any scalar; undefined for a list, a map and null. */
export function asText(value: unknown): string | undefined {
  if (value instanceof Unquoted) return value.text;
  if (typeof value === 'number' || typeof value === 'boolean') return String(value);
  return typeof value === 'string' ? value : undefined;
}

export function asNumber(value: unknown): number | undefined {
  const typed = value instanceof Unquoted ? value.value : value;
  if (typeof typed === 'number') return typed;
  if (typeof typed !== 'string' || !/^[+-]?\d+(_\d{3})*(\.\d+)?(e\+?\d+)?$/i.test(typed.trim()))
    return undefined;
  return Number(typed.replaceAll('_', ''));
}

export function asBoolean(value: unknown): boolean | undefined {
  const word = asText(value)?.trim().toLowerCase() ?? '';
  if (TRUE.has(word)) return true;
  return FALSE.has(word) ? false : undefined;
}

/** A scalar of a field that takes any type. Digits that a number would lose (leading zeros, or more than 53 bits) stay text. */
export function asUntyped({ text, value }: Unquoted): string | number | boolean {
  const losesDigits = /^0\d+$/.test(text) || (/^\d+$/.test(text) && String(value) !== text);
  return losesDigits ? text : value;
}
