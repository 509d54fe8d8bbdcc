import { decodeError } from './errors.ts';
import { as, NO_FIELDS, of, type Fields, type Value } from './value.ts';

/** The descriptor codes of the standard's types. */
export const CODES = {
  open: 0x10,
  begin: 0x11,
  attach: 0x12,
  flow: 0x13,
  transfer: 0x14,
  disposition: 0x15,
  detach: 0x16,
  end: 0x17,
  close: 0x18,
  error: 0x1d,
  received: 0x23,
  accepted: 0x24,
  rejected: 0x25,
  released: 0x26,
  modified: 0x27,
  source: 0x28,
  target: 0x29,
  coordinator: 0x30,
  declare: 0x31,
  discharge: 0x32,
  declared: 0x33,
  transactionalState: 0x34,
  saslMechanisms: 0x40,
  saslInit: 0x41,
  saslChallenge: 0x42,
  saslResponse: 0x43,
  saslOutcome: 0x44,
  header: 0x70,
  deliveryAnnotations: 0x71,
  messageAnnotations: 0x72,
  properties: 0x73,
  applicationProperties: 0x74,
  data: 0x75,
  amqpSequence: 0x76,
  amqpValue: 0x77,
  footer: 0x78,
} as const;

const CODES_BY_NAME = new Map<string, number>(
  Object.entries(CODES).map(([name, code]) => [name.replaceAll(/[A-Z]/g, '-$&').toLowerCase(), code]),
);

/** The code of a descriptor, which may also be a symbol such as `amqp:open:list`. Undefined: it is not one of the standard's. */
export function codeOf(descriptor: Value): number | undefined {
  if (descriptor.type === 'ulong') return descriptor.value < 256n ? Number(descriptor.value) : undefined;
  if (descriptor.type !== 'symbol') return undefined;
  return CODES_BY_NAME.get(/^amqp:([a-z-]+):[a-z*]+$/.exec(descriptor.value)?.[1] ?? '');
}

/** A described list, without its trailing nulls. */
export function composite(code: number, fields: readonly Value[]): Value {
  const count = fields.findLastIndex((field) => field.type !== 'null') + 1;
  return of.described(code, of.list(fields.slice(0, count)));
}

/** The fields of a described list. A field that is null or left out is undefined, and one of the wrong type is a decode error. */
export class Composite {
  readonly code: number | undefined;
  readonly #name: string;
  readonly #items: readonly Value[];

  /** `name` is for error messages. */
  constructor(value: Value, name: string) {
    if (value.type !== 'described' || value.value.type !== 'list')
      throw decodeError(`The ${name} must be a described list`);
    this.code = codeOf(value.descriptor);
    this.#name = name;
    this.#items = value.value.value;
  }

  value(index: number): Value | undefined {
    const item = this.#items[index];
    return item?.type === 'null' ? undefined : item;
  }

  /** `access` is one of the accessors in `as`. */
  get<Result>(index: number, access: (value: Value) => Result | undefined): Result | undefined {
    const item = this.value(index);
    if (item === undefined) return undefined;
    const result = access(item);
    if (result === undefined)
      throw decodeError(`Field ${index + 1} of the ${this.#name} cannot be this ${item.type}`);
    return result;
  }

  required<Result>(index: number, access: (value: Value) => Result | undefined): Result {
    const result = this.get(index, access);
    if (result === undefined) throw decodeError(`Field ${index + 1} of the ${this.#name} is mandatory`);
    return result;
  }

  flag(index: number): boolean {
    return this.get(index, as.boolean) ?? false;
  }

  fields(index: number): Fields {
    return this.get(index, as.fields) ?? NO_FIELDS;
  }

  /** A field that holds one symbol or an array of them. */
  symbols(index: number): readonly string[] {
    return this.get(index, asTexts) ?? [];
  }
}

function asTexts(value: Value): readonly string[] | undefined {
  const texts = (as.items(value) ?? [value]).map(as.text);
  return texts.every((text) => text !== undefined) ? texts : undefined;
}

/** An accessor for integers of any type that are in the range of a uint. */
export function asUint(value: Value): number | undefined {
  const integer = as.integer(value);
  return integer !== undefined && integer >= 0 && integer <= 0xffff_ffff ? integer : undefined;
}
