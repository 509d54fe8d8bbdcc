import { fromBinary, ScalarType, toBinary, type DescField, type DescMessage } from '@bufbuild/protobuf';
import { reflect, type ReflectMessage } from '@bufbuild/protobuf/reflect';
import { Validator } from '@cfworker/json-schema';
import avro from 'avsc';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { LinkedType } from '../../src/connectors/kit/schemas/avro-node.ts';
import { scaled, seedOr } from '../support/harness/switches.ts';
import { avroPairs, plainAvroPairs } from '../support/schemas/avro.ts';
import { DOCUMENTS, jsonSchemaPairs } from '../support/schemas/json-schema.ts';
import { shortest, tryParse, verdict } from '../support/schemas/parse.ts';
import { protobufPairs } from '../support/schemas/protobuf.ts';

const SEED = seedOr(7);
const PAIRS = {
  AVRO: await fc.sample(avroPairs, { seed: SEED, numRuns: 100 + scaled(500) }),
  PROTOBUF: await fc.sample(protobufPairs, { seed: SEED, numRuns: 100 + scaled(500) }),
  JSON: await fc.sample(jsonSchemaPairs, { seed: SEED, numRuns: 100 + scaled(4_000) }),
};

async function compatiblePairs(
  type: keyof typeof PAIRS,
  pairs = PAIRS[type],
): Promise<(readonly [string, string])[]> {
  const found: (readonly [string, string])[] = [];
  for (const [one, other] of pairs)
    for (const pair of [
      [one, other],
      [other, one],
    ] as const)
      if ((await verdict(type, pair)) === 'COMPATIBLE') found.push(pair);
  expect(found.length).toBeGreaterThan(pairs.length / 10);
  return found;
}

/** `choice` selects the branch of each union and the symbol of each enum. */
function sampleRecord(type: avro.Type, choice: number): unknown {
  const { fields, types, symbols, itemsType, valuesType, size = 1 } = type as unknown as LinkedType;
  const inner = (one: LinkedType): unknown => sampleRecord(one as unknown as avro.Type, choice);
  const branch = types?.[choice % types.length];
  if (branch !== undefined)
    return branch.typeName === 'null' ? null : { [branch.branchName!]: inner(branch) };
  if (fields !== undefined) return Object.fromEntries(fields.map((field) => [field.name, inner(field.type)]));
  if (itemsType !== undefined) return [inner(itemsType)];
  if (valuesType !== undefined) return { key: inner(valuesType) };
  return [symbols?.[choice % symbols.length], null, true, 1, 'a', Buffer.alloc(size)].find((value) =>
    type.isValid(value),
  );
}

function sampleValue({ message, scalar }: DescField): unknown {
  if (message !== undefined) return reflect(message);
  if (scalar === ScalarType.STRING) return 'a';
  if (scalar === ScalarType.BYTES) return Uint8Array.of(97);
  return scalar === ScalarType.BOOL ? true : 1;
}

/** Of each oneof, the member that comes last in `fields` stays set. */
function filled(type: DescMessage, fields: readonly DescField[]): ReflectMessage {
  const message = reflect(type);
  for (const field of fields) {
    if (field.fieldKind === 'list') message.get(field).add(sampleValue(field));
    else if (field.fieldKind === 'map') message.get(field).set('k', sampleValue(field));
    else message.set(field, sampleValue(field));
  }
  return message;
}

describe(`the schema registry's verdicts (seed ${SEED})`, { timeout: 600_000 }, () => {
  it.each(['AVRO', 'PROTOBUF', 'JSON'] as const)(
    'finds every %s schema compatible with itself',
    async (type) => {
      const failures: string[] = [];
      for (const [text] of PAIRS[type]) {
        const normalized = (await tryParse(type, text))?.print(true);
        const described =
          type === 'JSON' ? normalized?.replace(/^\{"/, '{"description":"Another","') : normalized;
        if (described !== undefined && (await verdict(type, [described, text])) !== 'COMPATIBLE')
          failures.push(text);
      }
      expect(shortest(failures)).toEqual([]);
    },
  );

  it('lets a compatible Avro schema read the records of the other', async () => {
    const pairs = await fc.sample(plainAvroPairs, { seed: SEED, numRuns: PAIRS.AVRO.length });
    for (const pair of await compatiblePairs('AVRO', pairs)) {
      const [reader, writer] = pair.map((text) =>
        avro.Type.forSchema(JSON.parse(text), { wrapUnions: true }),
      );
      for (const choice of [0, 1, 2, 3]) {
        const data = writer!.toBuffer(sampleRecord(writer!, choice));
        expect(
          () => reader!.fromBuffer(data, reader!.createResolver(writer!)),
          pair.join(' reads '),
        ).not.toThrow();
      }
    }
  });

  it('lets a compatible JSON Schema accept every document of the other', async () => {
    const failures: string[] = [];
    for (const [reader, writer] of await compatiblePairs('JSON')) {
      // Confluent's rules do not ask whether the branches of a oneOf overlap.
      const relaxed = JSON.parse(reader, (_key, value) => {
        if (value?.oneOf === undefined) return value;
        const { oneOf, ...others } = value;
        return { ...others, allOf: [...(others.allOf ?? []), { anyOf: oneOf }] };
      });
      const read = new Validator(relaxed, { defaultDraft: '2019-09' });
      const written = new Validator(JSON.parse(writer), { defaultDraft: '2019-09' });
      const lost = DOCUMENTS.find((one) => !read.validate(one).valid && written.validate(one).valid);
      if (lost !== undefined) failures.push(`${reader} refuses ${JSON.stringify(lost)} of ${writer}`);
    }
    expect(shortest(failures)).toEqual([]);
  });

  it('lets a compatible Protobuf file read every field that it shares with the other', async () => {
    for (const pair of await compatiblePairs('PROTOBUF')) {
      const [reader, writer] = await Promise.all(pair.map((text) => tryParse('PROTOBUF', text)));
      for (const type of writer!.file.messages) {
        const other = reader!.registry.getMessage(type.typeName)!;
        const shared = type.fields.filter((field) => {
          const twin = other.field[field.localName];
          // Confluent's rules let a packed list become a field without a label, which cannot read it.
          return (
            twin !== undefined && !(field.fieldKind === 'list' && field.packed && twin.oneof !== undefined)
          );
        });
        for (const fields of [shared, shared.toReversed()]) {
          const written = filled(type, fields);
          const read = reflect(other, fromBinary(other, toBinary(type, written.message)));
          const numbers = (message: ReflectMessage): number[] =>
            message.sortedFields.filter((field) => message.isSet(field)).map(({ number }) => number);
          expect(numbers(read), pair.join(' reads ')).toEqual(numbers(written));
        }
      }
    }
  });
});
