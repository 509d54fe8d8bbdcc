/**
 * protobuf.js misreads custom options: it splits `(a).(b.c)` at every dot, drops a repeated value that is zero, flattens the options of
 * an enum's values, and does not know `<…>`. So they are parsed here, and that parser gets a numbered placeholder for each.
 */
import { JSON_DEPTH_MAX } from '../../../../../base/json-depth.ts';
import { isObject } from '../../../../../base/json.ts';
import { SchemaError } from '../../../../kit/schemas/schema-error.ts';
import { FORMAT_LIMITS } from '../limits.ts';

/** An option's name, with parentheses if it is an extension, and its value. A field that a value repeats is an array. */
export type WrittenOption = readonly [name: string, value: unknown];

type Fields = Record<string, unknown>;

const CLOSING = new Map([
  ['{', '}'],
  ['<', '>'],
]);

export class CustomOptions {
  /** The file with the placeholders. */
  readonly code: string = '';
  readonly #options = new Map<string, { readonly path: readonly string[]; readonly value: unknown }>();

  /** `code` has no comments, and its strings have no punctuation. Throws `SchemaError`. */
  constructor(code: string) {
    const parser = new OptionParser(code);
    let copied = 0;
    for (const { index, 0: opening } of code.matchAll(
      /(?:(?:^|[;{}])\s*option\b|[[,])\s*(?=(?:features\.)?\()/g,
    )) {
      const start = index + opening.length;
      const name = `(@${this.#options.size})`;
      this.#options.set(name, parser.optionAt(start));
      const lineBreaks = code.slice(start, parser.position).replace(/[^\n]+/g, '');
      this.code += `${code.slice(copied, start)}${name} = 0 ${lineBreaks}`;
      copied = parser.position;
    }
    this.code += code.slice(copied);
  }

  /** Replaces the placeholders among one element's options. `(a).b` and `(a).c` become one value of `(a)`. Call it once for each. */
  restore(parsed: readonly WrittenOption[]): readonly WrittenOption[] {
    const options: WrittenOption[] = [];
    const firstValues = new Map<string, unknown>();
    for (const [key, given] of parsed) {
      const { path, value } = this.#options.get(key) ?? { path: [key], value: given };
      const [name = '', ...inner] = path;
      const earlier = firstValues.get(name);
      if (inner.length > 0 && isObject(earlier)) addValue(earlier, inner, value);
      else {
        const whole = inner.length === 0 ? value : addValue(noFields(), inner, value);
        options.push([name, whole]);
        firstValues.set(name, earlier ?? whole);
      }
    }
    return options;
  }
}

function noFields(): Fields {
  return Object.create(null) as Fields;
}

function addValue(fields: Fields, [key = '', ...inner]: readonly string[], value: unknown): Fields {
  const earlier = Object.hasOwn(fields, key) ? fields[key] : undefined;
  if (inner.length > 0) fields[key] = addValue(isObject(earlier) ? earlier : noFields(), inner, value);
  else if (Array.isArray(earlier)) earlier.push(...[value].flat());
  else fields[key] = earlier === undefined ? value : [earlier, value].flat();
  return fields;
}

class OptionParser {
  position = 0;
  readonly #code: string;
  #parts = 0;

  constructor(code: string) {
    this.#code = code;
  }

  optionAt(start: number): { readonly path: readonly string[]; readonly value: unknown } {
    this.position = start;
    const path: string[] = [];
    do {
      this.#count(path.length);
      path.push(this.#need(/\s*(?:\([^()]+\)|[\w-]+)/y, 'a name').replace(/\s+/g, ''));
      this.#skip('.');
    } while (!this.#skip('='));
    return { path, value: this.#value(0) };
  }

  #value(depth: number): unknown {
    this.#count(depth);
    const closing = CLOSING.get(this.#take(/\s*[{<]/y) ?? '');
    if (closing !== undefined) return this.#message(closing, depth + 1);
    if (!this.#skip('[')) return this.#scalar();
    const items: unknown[] = [];
    while (!this.#skip(']')) {
      items.push(this.#value(depth + 1));
      this.#skip(',');
    }
    return items;
  }

  #message(closing: string, depth: number): Fields {
    const fields = noFields();
    while (!this.#skip(closing)) {
      const name = this.#need(/\s*(?:\[[^[\](]+\]|\w+)/y, `a field or '${closing}'`).replace(/\s+/g, '');
      this.#skip(':');
      addValue(fields, [name], this.#value(depth));
      this.#take(/[\s,;]*/y);
    }
    return fields;
  }

  #scalar(): unknown {
    const strings = this.#take(/(?:\s*(?:"[^"]*"|'[^']*'))+/y);
    if (strings !== undefined) return strings.replace(/\s*(["'])(.*?)\1/g, '$2');
    const sign = this.#take(/\s*[+-]/y) === '-' ? -1 : 1;
    const word = this.#need(/\s*[\w.][\w.+-]*/y, 'a value');
    if (/^(true|false)$/.test(word)) return word === 'true';
    const number = /^0[0-7]+$/.test(word)
      ? parseInt(word, 8)
      : Number(word.replace(/^([\d.eE+-]+)[fF]$/, '$1'));
    // Names such as `inf` stay text, because they may be the values of an enum.
    if (!Number.isFinite(number)) return sign < 0 ? `-${word}` : word;
    return sign * number;
  }

  #count(depth: number): void {
    const { protobufOptionPartsMax } = FORMAT_LIMITS;
    if (depth > JSON_DEPTH_MAX)
      throw new SchemaError(`an option is nested deeper than ${JSON_DEPTH_MAX} levels`);
    if (++this.#parts > protobufOptionPartsMax)
      throw new SchemaError(`its options have more than ${protobufOptionPartsMax} parts`);
  }

  #skip(character: string): boolean {
    this.#take(/\s*/y);
    if (this.#code[this.position] !== character) return false;
    this.position++;
    return true;
  }

  #take(sticky: RegExp): string | undefined {
    sticky.lastIndex = this.position;
    const found = sticky.exec(this.#code)?.[0];
    this.position += found?.length ?? 0;
    return found?.trim();
  }

  #need(sticky: RegExp, what: string): string {
    const found = this.#take(sticky);
    if (found !== undefined) return found;
    throw new SchemaError(
      `an option lacks ${what} (line ${this.#code.slice(0, this.position).split('\n').length})`,
    );
  }
}
