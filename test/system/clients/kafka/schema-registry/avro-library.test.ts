import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { readProblems } from '../../../../../src/connectors/kafka/schema-registry/compatibility/check.js';
import { parseSchema } from '../../../../../src/connectors/kafka/schema-registry/formats/parse-schema.js';
import { SchemaError } from '../../../../../src/connectors/kit/schemas/schema-error.js';
import { javaWith } from '../../../../support/harness/foreign.js';
import { AVRO_JARS } from '../../../../support/harness/sdks.js';
import { seedOr } from '../../../../support/harness/switches.js';
import { avroPairs } from './avro-pairs.js';

const SEED = seedOr(54);
const PAIRS = 5_000;
const java = javaWith(AVRO_JARS);

async function verdict(texts: readonly string[]): Promise<string> {
  try {
    const [reader, writer] = await Promise.all(
      texts.map((text) =>
        parseSchema({ type: 'AVRO', text, references: [] }, { version: async () => undefined }),
      ),
    );
    return readProblems(reader!, writer!, 'the reader', 'the writer').length === 0
      ? 'COMPATIBLE'
      : 'INCOMPATIBLE';
  } catch (error) {
    if (error instanceof SchemaError) return 'INVALID';
    throw error;
  }
}

it.skipIf(java === undefined)(
  `agrees with Apache Avro's Java library on generated pairs (seed ${SEED})`,
  { timeout: 600_000 },
  async () => {
    const pairs = fc.sample(avroPairs, { numRuns: PAIRS, seed: SEED });
    const running = promisify(execFile)(java!, ['--class-path', join(AVRO_JARS.jars, '*'), 'Compare.java'], {
      cwd: AVRO_JARS.project,
    });
    running.child.stdin!.end(pairs.map((pair) => pair.join('\t')).join('\n'));
    const theirs = (await running).stdout.trim().split(/\s+/);

    const differences: string[] = [];
    for (const [index, pair] of pairs.entries()) {
      const ours = await verdict(pair);
      if (ours !== theirs[index] && theirs[index] !== 'UNDECIDED')
        differences.push(`${ours}, but ${theirs[index]!} in Java: ${pair.join(' reads ')}`);
    }
    const counts = ['COMPATIBLE', 'INCOMPATIBLE', 'INVALID', 'UNDECIDED'].map(
      (name) => theirs.filter((one) => one === name).length,
    );
    console.log(
      `Compatible, incompatible, invalid and undecided pairs: ${counts.join(', ')}. Differences: ${differences.length}`,
    );
    expect(differences.sort((a, b) => a.length - b.length).slice(0, 5)).toEqual([]);
    expect(Math.min(...counts.slice(0, 2))).toBeGreaterThan(PAIRS / 5);
  },
);
