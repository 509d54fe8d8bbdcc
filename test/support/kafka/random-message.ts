import {
  defaultValue,
  isInVersion,
  isNullable,
  type Field,
} from '../../../src/connectors/kafka/wire/schema.ts';
import type { Random } from '../harness/random.ts';

type Choices = Pick<Random, 'below' | 'chance'>;

/** A message as the reader returns it: random values in the fields of the version, and defaults in the others. */
export function randomMessage(
  random: Choices,
  fields: readonly Field[],
  version: number,
): Record<string, unknown> {
  const signed = (bits: number): number => random.below(2 ** bits) - 2 ** (bits - 1);
  const bytes = (length: number): Buffer => Buffer.from(Array.from({ length }, () => random.below(256)));
  const element = ({ type }: Field): unknown => {
    if (typeof type !== 'string') return randomMessage(random, type, version);
    return {
      bool: () => random.chance(0.5),
      int8: () => signed(8),
      int16: () => signed(16),
      uint16: () => random.below(2 ** 16),
      float64: () => signed(32) / 8,
      int32: () => signed(32),
      int64: () => signed(20) * 2 ** 32 + random.below(2 ** 32),
      string: () => `é${random.below(1e6)}`.repeat(random.chance(0.1) ? 30 : random.below(3)),
      uuid: () => bytes(16).toString('base64url'),
      bytes: () => bytes(random.below(200)),
      records: () => bytes(random.below(200)),
    }[type]();
  };
  const value = (field: Field): unknown => {
    if (!isInVersion(field, version)) return defaultValue(field);
    if (isNullable(field, version) && random.chance(0.2)) return null;
    if (!field.isArray) return element(field);
    return Array.from({ length: random.chance(0.1) ? 0 : 1 + random.below(2) }, () => element(field));
  };
  return Object.fromEntries(fields.map((field) => [field.name, value(field)]));
}
