/* Generates requests on both sides of each constraint in a service's model. */
import type { ModelShape } from '../../../../src/connectors/aws/models/shape.ts';
import type { ConstraintKind } from '../../../../src/connectors/aws/models/violations.ts';

export interface Case {
  /** The operation and the members that lead to the value. */
  readonly path: string;
  readonly kind: ConstraintKind;
  readonly isInside: boolean;
  readonly value: unknown;
}

/** Values that the broker accepts, by the end of their path. The first match wins. */
export type Known = Readonly<Record<string, unknown>>;

const ACCOUNT = '000000000000';
/** Texts of which one matches each pattern. Repeating the last character makes them longer. */
const SAMPLES = [
  'a',
  '1',
  '*',
  '11111',
  '+15555550101',
  'a.a',
  'events:a',
  'aws.partner/a/a',
  `arn:aws:events:us-east-1:${ACCOUNT}:connection/a/a`,
  `arn:aws:iam::${ACCOUNT}:role/a`,
  `arn:aws:kms:us-east-1:${ACCOUNT}:key/a`,
  `arn:aws:scheduler:us-east-1:${ACCOUNT}:schedule-group/a`,
  `arn:aws:secretsmanager:us-east-1:${ACCOUNT}:secret:a`,
  `arn:aws:sqs:us-east-1:${ACCOUNT}:a`,
  `arn:aws:vpc-lattice:us-east-1:${ACCOUNT}:resourceconfiguration/rcfg-${'a'.repeat(17)}`,
];

function fits(text: string, { pattern, min = 0, max = Infinity }: ModelShape): boolean {
  const flags = pattern?.includes('\\p{') ? 'u' : '';
  const isMatch = pattern === undefined || new RegExp(`^(?:${pattern})$`, flags).test(text);
  return isMatch && text.length >= min && text.length <= max;
}

const resized = (text: string, length: number): string => text.slice(0, length).padEnd(length, text.at(-1));

export class Cases {
  readonly #known: Known;

  constructor(known: Known) {
    this.#known = known;
  }

  /** A value within all constraints. A structure has its required members, and the optional ones that are known by a longer path. */
  valid(shape: ModelShape, path: string): unknown {
    const known = Object.entries(this.#known).find(([end]) => `.${path}`.endsWith(`.${end}`))?.[1];
    if (known !== undefined) return structuredClone(known);
    if (shape.type === 'structure') return this.#structure(shape, path);
    if (shape.type === 'list' || shape.type === 'map') return this.#sized(shape, path, shape.min ?? 1);
    if (shape.type === 'timestamp') return new Date(0);
    if (shape.type !== 'string') return shape.type === 'number' ? (shape.min ?? 1) : true;
    const sample = shape.oneOf?.[0] ?? SAMPLES.find((text) => fits(text, shape));
    if (sample === undefined) throw new Error(`No sample fits ${path}`);
    return sample;
  }

  /** The values that differ from the valid one at a single constraint. */
  *of(shape: ModelShape, path: string, valid = this.valid(shape, path)): Generator<Case> {
    if (shape.type === 'string') yield* this.#ofText(shape, path, valid as string);
    else if (shape.type === 'structure') yield* this.#ofMembers(shape, path, valid as Known);
    else if (shape.type === 'number') yield* bounds(shape, path, (amount) => amount);
    else if (shape.type === 'list' || shape.type === 'map') {
      yield* bounds(shape, path, (size) => this.#sized(shape, path, size));
      yield* this.#ofItems(shape, path, valid as object);
    }
  }

  #structure({ members = {}, required = [] }: ModelShape, path: string): Known {
    return Object.fromEntries(required.map((name) => [name, this.valid(members[name]!, `${path}.${name}`)]));
  }

  #sized({ type, key, item }: ModelShape, path: string, size: number): unknown {
    const itemPath = type === 'list' ? `${path}.item` : `${path}.value`;
    const items = Array.from({ length: size }, () => this.valid(item!, itemPath));
    if (type === 'list') return items;
    const first = this.valid(key!, `${path}.key`) as string;
    return Object.fromEntries(items.map((one, i) => [first + 'a'.repeat(i), one]));
  }

  *#ofText(shape: ModelShape, path: string, valid: string): Generator<Case> {
    for (const one of bounds(shape, path, (length) => resized(valid, length)))
      if (!one.isInside || fits(one.value as string, shape)) yield one;
    for (const value of shape.oneOf ?? []) yield { path, kind: 'oneOf', isInside: true, value };
    if (shape.oneOf !== undefined) yield { path, kind: 'oneOf', isInside: false, value: 'Other' };
    if (shape.pattern === undefined) return;
    yield { path, kind: 'pattern', isInside: true, value: valid };
    const { pattern, ...lengths } = shape;
    const texts = [`${valid.slice(0, -1)}!`, `${valid} `, 'x', '\u0001', ' ', 'a\na'];
    const value = texts.find((text) => fits(text, lengths) && !fits(text, shape));
    if (value === undefined) throw new Error(`No text breaks only the pattern ${pattern} of ${path}`);
    yield { path, kind: 'pattern', isInside: false, value };
  }

  *#ofMembers({ members = {}, required = [] }: ModelShape, path: string, valid: Known): Generator<Case> {
    for (const [name, member] of Object.entries(members)) {
      const inner = `${path}.${name}`;
      if (required.includes(name)) {
        yield { path: inner, kind: 'required', isInside: true, value: valid };
        yield { path: inner, kind: 'required', isInside: false, value: { ...valid, [name]: undefined } };
      }
      for (const one of this.of(member, inner, valid[name]))
        yield { ...one, value: { ...valid, [name]: one.value } };
    }
  }

  *#ofItems({ type, key, item }: ModelShape, path: string, valid: object): Generator<Case> {
    const [name, value] = Object.entries(valid)[0] as [string, unknown];
    if (type === 'list') {
      for (const one of this.of(item!, path, value)) yield { ...one, value: [one.value] };
      return;
    }
    for (const one of this.of(key!, `${path}.key`, name))
      yield { ...one, value: { [one.value as string]: value } };
    for (const one of this.of(item!, `${path}.value`, value)) yield { ...one, value: { [name]: one.value } };
  }
}

function* bounds(shape: ModelShape, path: string, make: (amount: number) => unknown): Generator<Case> {
  for (const [kind, step] of [
    ['min', -1],
    ['max', 1],
  ] as const) {
    const bound = shape[kind];
    if (bound === undefined) continue;
    yield { path, kind, isInside: true, value: make(bound) };
    yield { path, kind, isInside: false, value: make(bound + step) };
  }
}
