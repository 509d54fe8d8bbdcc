import {
  NULL,
  of,
  uuidText,
  type ElementType,
  type Value,
} from '../../../src/transport/amqp10/types/value.ts';
import type { Mutator } from '../../fuzz/mutator.ts';

const fixed = (m: Mutator, length: number): Buffer =>
  Buffer.from(
    Array.from({ length }, (_, at) => (at < length - 1 && length < 9 ? m.pick([0, 0, 255]) : m.below(256))),
  );

const MAKERS: Readonly<Record<ElementType, (m: Mutator, depth: number) => Value>> = {
  null: () => NULL,
  boolean: (m) => of.boolean(m.chance(0.5)),
  ubyte: (m) => of.ubyte(m.below(256)),
  ushort: (m) => of.ushort(fixed(m, 2).readUInt16BE()),
  uint: (m) => of.uint(fixed(m, 4).readUInt32BE()),
  ulong: (m) => of.ulong(fixed(m, 8).readBigUInt64BE()),
  byte: (m) => of.byte(m.below(256) - 128),
  short: (m) => of.short(fixed(m, 2).readInt16BE()),
  int: (m) => of.int(fixed(m, 4).readInt32BE()),
  long: (m) => of.long(fixed(m, 8).readBigInt64BE()),
  float: (m) => of.float(Math.fround(m.below(1000) / 7)),
  double: (m) => of.double(m.below(1000) / 7),
  decimal32: (m) => ({ type: 'decimal32', value: fixed(m, 4) }),
  decimal64: (m) => ({ type: 'decimal64', value: fixed(m, 8) }),
  decimal128: (m) => ({ type: 'decimal128', value: fixed(m, 16) }),
  char: (m) => of.char(m.below(0x11_0000)),
  timestamp: (m) => of.timestamp(fixed(m, 8).readBigInt64BE()),
  uuid: (m) => of.uuid(uuidText(fixed(m, 16))),
  binary: (m) => of.binary(m.bytes(m.pick([3, 300]))),
  string: (m) => of.string(m.word(m.pick([3, 300])) + m.pick(['', 'é', '😀', '\ufffd'])),
  symbol: (m) => of.symbol(m.word(9)),
  list: (m, depth) => of.list(m.some(depth, () => randomValue(m, depth - 1))),
  map: (m, depth) => of.map(m.some(depth, () => [randomValue(m, 0), randomValue(m, depth - 1)] as const)),
  array: (m, depth) => {
    const element = m.pick(TYPES);
    const value = m.some(depth, () => MAKERS[element](m, depth - 1));
    return { type: 'array', element, value, ...(m.chance(0.2) && { descriptor: of.symbol(m.word(4)) }) };
  },
};

const TYPES = Object.keys(MAKERS) as ElementType[];

/** A valid value of any type. */
export function randomValue(m: Mutator, depth = 4): Value {
  const value = MAKERS[m.pick(depth > 1 && m.chance(0.5) ? (['list', 'map', 'array'] as const) : TYPES)](
    m,
    depth,
  );
  return m.chance(0.1) ? of.described(m.below(1000), value) : value;
}
