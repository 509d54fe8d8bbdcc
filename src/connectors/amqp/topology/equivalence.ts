import { sameValue } from './headers-match.ts';
import { erlangFloat } from '../wire/erlang-terms.ts';
import type { FieldTable, FieldValue } from '../wire/field-table.ts';
import { ReplyError } from '../wire/reply.ts';
import { erlangType } from '../mapping/publish-properties.ts';

/**
 * Compares a declaration with the existing resource, and reports a difference with RabbitMQ's text.
 */
export class Equivalence {
  readonly #subject: string;

  /** `subject`: e.g. `queue 'q' in vhost '/'`. */
  constructor(subject: string) {
    this.#subject = subject;
  }

  /** Throws 406 if the values differ. */
  same(name: string, received: boolean | string, current: boolean | string): void {
    if (received === current) return;
    throw this.#differs(name, `received '${String(received)}' but current is '${String(current)}'`);
  }

  /**
   * Throws 406 if one of the named arguments differs. Integers are compared by value whatever their
   * width, and a number never equals a text.
   */
  sameArguments(names: readonly string[], received: FieldTable, current: FieldTable): void {
    for (const name of names) {
      const a = received.get(name);
      const b = current.get(name);
      if (a === undefined && b === undefined) continue;
      if (a === undefined && b !== undefined) {
        throw this.#differs(
          name,
          `received none but current is the value '${shown(b)}' of type '${erlangType(b)}'`,
        );
      }
      if (a !== undefined && b === undefined) {
        throw this.#differs(
          name,
          `received the value '${shown(a)}' of type '${erlangType(a)}' but current is none`,
        );
      }
      if (a === undefined || b === undefined || isSame(a, b)) continue;
      throw this.#differs(name, `received ${quoted(a)} but current is ${quoted(b)}`);
    }
  }

  #differs(name: string, how: string): ReplyError {
    return new ReplyError(406, `inequivalent arg '${name}' for ${this.#subject}: ${how}`, {
      reason: 'inequivalent-argument',
    });
  }
}

/** Compares kind and value. A timestamp counts as an integer, and 5.0 is not 5. */
function isSame(a: FieldValue, b: FieldValue): boolean {
  return sameValue(asInteger(a), asInteger(b)) && isFloat(a) === isFloat(b);
}

function asInteger(field: FieldValue): FieldValue {
  return field.tag === 'T' ? { tag: 'l', value: field.value } : field;
}

function isFloat(field: FieldValue): boolean {
  return field.tag === 'f' || field.tag === 'd';
}

/** Formats a value for "received … but current is …". */
function quoted(field: FieldValue): string {
  return field.tag === 'V' ? 'none' : `'${shown(field)}'`;
}

function shown(field: FieldValue): string {
  switch (field.tag) {
    case 'S':
    case 'x':
      return Buffer.from(field.value).toString('utf8');
    case 'f':
    case 'd':
      return erlangFloat(field.value);
    case 'D':
      return `{${field.value.scale},${field.value.unscaled}}`;
    case 'V':
      return 'undefined';
    case 'F':
    case 'A':
      return erlangType(field);
    default:
      return String(field.value);
  }
}
