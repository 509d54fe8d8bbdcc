import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  defaultProblem,
  nameProblem,
  namespaceProblem,
} from '../../../../../src/connectors/kafka/schema-registry/formats/avro/validate.ts';
import { javaWith } from '../../../../support/harness/foreign.ts';
import { AVRO_JARS } from '../../../../support/harness/sdks.ts';
import { seedOr } from '../../../../support/harness/switches.ts';
import { avroPairs, oddAvroSchemas } from '../../../../support/schemas/avro.ts';
import { oddJsonSchemas } from '../../../../support/schemas/json-schema.ts';
import { shortest, tryParse, verdict } from '../../../../support/schemas/parse.ts';
import { oddProtobufFiles } from '../../../../support/schemas/protobuf.ts';

const SEED = seedOr(54);
const java = javaWith(AVRO_JARS);

interface Case {
  readonly texts: readonly string[];
  readonly ours: string;
}

async function casesOf<T>(
  generator: fc.Arbitrary<T>,
  count: number,
  judge: (value: T) => Promise<Case>,
): Promise<Case[]> {
  const cases: Case[] = [];
  for (const value of await fc.sample(generator, { numRuns: count, seed: SEED }))
    cases.push(await judge(value));
  return cases;
}

/** Java must give our answer, apart from the known differences, and each of the `common` ones in a tenth of the cases. */
async function compare(
  question: string,
  cases: readonly Case[],
  common: readonly string[],
  isKnown?: (theirs: string, one: Case) => boolean,
): Promise<void> {
  const running = promisify(execFile)(
    java!,
    ['-XX:TieredStopAtLevel=1', '--class-path', join(AVRO_JARS.jars, '*'), 'Compare.java', question],
    { cwd: AVRO_JARS.project },
  );
  running.child.stdin!.end(cases.map(({ texts }) => texts.join('\t')).join('\n'));
  const lines = (await running).stdout.split(/\r?\n/);
  const counts: Record<string, number> = {};
  const differences = cases.flatMap(({ texts, ours }, index) => {
    const [theirs = ''] = lines[index]!.split('\t');
    const isTolerated = theirs !== ours && isKnown?.(lines[index]!, { texts, ours }) === true;
    const outcome = isTolerated ? 'known differences' : theirs;
    counts[outcome] = (counts[outcome] ?? 0) + 1;
    return theirs === ours || isTolerated
      ? []
      : `${ours}, but ${lines[index]!} in Java: ${texts.join(' | ')}`;
  });
  console.log(`${question}: ${JSON.stringify(counts)}, and ${differences.length} other differences`);
  expect(shortest(differences)).toEqual([]);
  for (const answer of common) expect(counts[answer]).toBeGreaterThan(cases.length / 10);
}

describe.skipIf(java === undefined)(
  `the Java parsers that Confluent's server uses (seed ${SEED})`,
  { timeout: 600_000 },
  () => {
    it('find the same pairs of Avro schemas compatible', async () => {
      const cases = await casesOf(avroPairs, 5_000, async (texts) => ({
        texts,
        ours: await verdict('AVRO', texts),
      }));
      await compare('avro-pair', cases, ['COMPATIBLE', 'INCOMPATIBLE'], (theirs) => theirs === 'UNDECIDED');
    });

    it('accept the same Avro schemas, as new ones and in an import', async () => {
      const cases = await casesOf(oddAvroSchemas, 3_000, async (text) => {
        const nodes = (await tryParse('AVRO', text))?.nodes;
        if (nodes === undefined) return { texts: [text], ours: 'INVALID' };
        const problem = nameProblem(nodes) ?? namespaceProblem(nodes) ?? defaultProblem(nodes);
        return { texts: [text], ours: problem === undefined ? 'VALID' : 'IMPORTABLE' };
      });
      // Java cannot even import text as the default of a double, and misjudges the default of a type that is defined later.
      await compare('avro', cases, ['VALID', 'IMPORTABLE'], (theirs, { texts, ours }) =>
        ours === 'VALID' ? texts[0]!.includes('"Later","default"') : theirs.includes('NumberFormatException'),
      );
    });

    it('accept the same JSON Schemas', async () => {
      const cases = await casesOf(oddJsonSchemas, 2_000, async (text) => ({
        texts: [text],
        ours: (await tryParse('JSON', text)) === undefined ? 'INVALID' : 'VALID',
      }));
      await compare('json', cases, ['VALID', 'INVALID']);
    });

    it('accept the same Protobuf files, and read our text and descriptor of each', async () => {
      const cases = await casesOf(oddProtobufFiles, 500, async (text) => {
        const parsed = await tryParse('PROTOBUF', text);
        if (parsed === undefined) throw new Error(`A valid file was refused: ${text}`);
        return { texts: [text, parsed.print(true).replaceAll('\n', ' '), parsed.serialize()], ours: 'VALID' };
      });
      await compare('protobuf', cases, ['VALID'], (theirs) => theirs === 'BEYOND_WIRE');
    });
  },
);
