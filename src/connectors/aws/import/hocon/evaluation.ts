import { isDeepStrictEqual } from 'node:util';
import { checkNesting, ExpansionBudget } from '../../../../input/files/expansion.ts';
import { ContentError } from '../../../../input/files/problem.ts';
import type { Environment } from '../../../../input/files/variables.ts';
import type { KeyPart, Member, Part, Substitution } from './syntax.ts';
import { syntaxError } from './tokens.ts';

/** The cost of evaluating one part of a value, apart from copying what it refers to. */
const PART_STEPS = 2;

export type Value = string | null | Value[] | Fields;
export interface Fields {
  [key: string]: Value | undefined;
}

export interface Source {
  readonly members: readonly Member[];
  /** Undefined: nothing is included. It is called for the same member in every pass. */
  include(member: Member, name: Value): Source | undefined;
}

/** Where a value is written. */
interface Place {
  readonly source: Source;
  /** The path of the object into which the file is included. */
  readonly base: readonly string[];
  readonly path: readonly string[];
  readonly siblings: Fields;
  readonly line: number;
}

/** A substitution may refer to a later line, so the file is evaluated again with the last result until that stays the same. */
export function evaluate(source: Source, environment: Environment): Fields {
  const budget = new ExpansionBudget('substitutions');
  for (let previous: Fields = {}; ;) {
    const pass = new Pass(previous, environment, budget);
    pass.fill(pass.root, source.members, { source, base: [], path: [] });
    if (!pass.hasSubstitutions || isDeepStrictEqual(pass.root, previous)) {
      if (pass.problem !== undefined) throw pass.problem;
      return pass.root;
    }
    previous = pass.root;
  }
}

class Pass {
  readonly root: Fields = {};
  hasSubstitutions = false;
  /** The first error that a later pass may not have. */
  problem: ContentError | undefined;
  readonly #previous: Fields;
  readonly #environment: Environment;
  readonly #budget: ExpansionBudget;
  #unresolved = 0;

  constructor(previous: Fields, environment: Environment, budget: ExpansionBudget) {
    this.#previous = previous;
    this.#environment = environment;
    this.#budget = budget;
  }

  fill(target: Fields, members: readonly Member[], outer: Omit<Place, 'siblings' | 'line'>): Fields {
    for (const member of members) {
      const place = { ...outer, siblings: target, line: member.line };
      if (member.key === undefined) {
        const name = this.#concatenate(member.value, place);
        const source = name === undefined ? undefined : outer.source.include(member, name);
        if (source !== undefined) this.fill(target, source.members, { ...outer, source, base: outer.path });
      } else this.#set(member, this.#keysOf(member.key, place), place);
    }
    return target;
  }

  #set({ value: parts, appends, line }: Member, keys: readonly string[], outer: Place): void {
    const key = keys.at(-1);
    if (key === undefined) return;
    const place = { ...outer, path: [...outer.path, ...keys] };
    checkNesting(place.path.length, () => line);
    this.#budget.spend(place.path.length);
    const parent = keys.slice(0, -1).reduce(objectAt, place.siblings);
    if (parts.length === 0) Reflect.deleteProperty(parent, key);
    else if (!appends && parts.every(({ kind }) => kind === 'object' || kind === 'space')) {
      // Filled in place, so that its fields can refer to their own earlier values.
      for (const part of parts)
        if (part.kind === 'object') this.fill(objectAt(parent, key), part.members, place);
      return;
    }
    const value = this.#concatenate(parts, place);
    if (value === undefined) return;
    const earlier = valueAt(parent, [key]) ?? [];
    if (!appends) assign(parent, key, value);
    else if (Array.isArray(earlier)) {
      earlier.push(value);
      assign(parent, key, earlier);
    } else
      this.#fail(new ContentError('+= adds to a list, but this key has another kind of value. Use =', line));
  }

  /** Undefined if the value is only optional substitutions without values, or has a problem. */
  #concatenate(parts: readonly Part[], place: Place): Value | undefined {
    const values: Value[] = [];
    let isComplete = true;
    for (const part of parts) {
      const [first] = values;
      if (part.kind === 'space' && (first === undefined || !isScalar(first))) continue;
      const value = this.#evaluate(part, place);
      if (value !== undefined) values.push(value);
      else if (part.kind === 'substitution' && !part.isOptional) isComplete = false;
    }
    if (values.length === 0 || !isComplete) return undefined;
    if (values.every(isFields)) return values.reduce(merge);
    if (values.every((value) => Array.isArray(value))) return values.flat();
    if (values.every(isScalar)) {
      const [only] = parts;
      if (parts.length === 1) return only?.kind === 'word' && only.text === 'null' ? null : values[0];
      return values.length === 1 ? values[0] : values.map(String).join('');
    }
    this.#fail(
      syntaxError(
        'One value mixes text, objects or lists. This line may lack its value, a comma or a line break',
        place.line,
      ),
    );
    return undefined;
  }

  #evaluate(part: Part, place: Place): Value | undefined {
    this.#budget.spend(PART_STEPS);
    if (part.kind === 'substitution') return this.#substitute(part, place);
    if (part.kind === 'object') return this.fill({}, part.members, place);
    if (part.kind === 'list') {
      const inner = { ...place, path: [...place.path, ''] };
      checkNesting(inner.path.length, () => place.line);
      return part.items.map((item) => this.#concatenate(item, inner)).filter((item) => item !== undefined);
    }
    this.#budget.spendChars(part.text.length);
    return part.text;
  }

  /** Looks in the included file, the whole file, the enclosing object and the environment, in this order. */
  #substitute({ path, isOptional, line }: Substitution, place: Place): Value | undefined {
    this.hasSubstitutions = true;
    const keys = this.#keysOf(path, place);
    if (keys.length === 0) return undefined;
    const inFile = (full: readonly string[]): Value | undefined => {
      // A field that refers to itself means its earlier value.
      const isOwn = full.every((key, i) => key === place.path[i]);
      const last = isOwn ? undefined : valueAt(this.#previous, full);
      return last === undefined ? valueAt(this.root, full) : last;
    };
    const found = [
      inFile([...place.base, ...keys]),
      inFile(keys),
      valueAt(place.siblings, keys),
      valueAt(this.#environment, keys),
    ].find((value) => value !== undefined);
    if (found === undefined && !isOptional) {
      const name = keys.join('.');
      this.#fail(
        new ContentError(
          `\${${name}} has no value. Set that environment variable, or write \${?${name}}`,
          line,
        ),
      );
    }
    this.#budget.spendOn(found, place.path.length);
    return typeof found === 'object' ? structuredClone(found) : found;
  }

  /** Splits a key at the dots outside quotes. Empty if the key has a problem. */
  #keysOf(parts: readonly KeyPart[], place: Place): readonly string[] {
    const unresolved = this.#unresolved;
    const keys: (string | undefined)[] = [undefined];
    for (const part of parts) {
      const value = this.#evaluate(part, place);
      if (value === undefined) {
        // An optional substitution without a value takes the dot before it along.
        if (keys.length > 1 && keys.at(-1) === undefined) keys.pop();
      } else if (!isScalar(value)) this.#fail(syntaxError('A key refers to an object or a list', place.line));
      else if (part.kind === 'quoted') keys.push((keys.pop() ?? '') + part.text);
      else {
        const [first = '', ...others] = String(value).split('.');
        if (first !== '') keys.push((keys.pop() ?? '') + first);
        for (const other of others) keys.push(other === '' ? undefined : other);
      }
    }
    if (keys.includes(undefined))
      this.#fail(syntaxError('A key is empty, or has a dot too many', place.line));
    return this.#unresolved === unresolved ? (keys as string[]) : [];
  }

  #fail(problem: ContentError): void {
    this.problem ??= problem;
    this.#unresolved++;
  }
}

function isScalar(value: Value): value is string | null {
  return value === null || typeof value === 'string';
}

function isFields(value: Value | undefined): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function valueAt(root: Fields, keys: readonly string[]): Value | undefined {
  return keys.reduce<Value | undefined>((at, key) => {
    if (Array.isArray(at)) return at[Number(key)];
    return isFields(at) && Object.hasOwn(at, key) ? at[key] : undefined;
  }, root);
}

/** The object under `key`, which replaces any other kind of value. */
function objectAt(parent: Fields, key: string): Fields {
  assign(parent, key, {});
  return parent[key] as Fields;
}

/** Two objects are merged, and otherwise the later value wins. A key such as `__proto__` is a key like any other. */
function assign(target: Fields, key: string, value: Value | undefined): void {
  const earlier = valueAt(target, [key]);
  if (isFields(earlier) && isFields(value)) merge(earlier, value);
  else Object.defineProperty(target, key, { value, enumerable: true, writable: true, configurable: true });
}

function merge(target: Fields, source: Fields): Fields {
  for (const [key, value] of Object.entries(source)) assign(target, key, value);
  return target;
}
