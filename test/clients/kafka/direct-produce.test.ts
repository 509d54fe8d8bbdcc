import { expect, it } from 'vitest';
import { useServer } from '../../support/broker/server.ts';
import { randomFrom } from '../../support/harness/random.ts';
import { batchOf, fetchFrom, wireOf } from './kafka-server.ts';

const direct = useServer({ connectors: ['kafka'] });
const general = useServer({ connectors: ['kafka'] });

const PARTITIONS = [0, 1, 2];
/** Neither the direct codec nor the direct handler takes a request with this part. */
const DIVERSION = { name: 'diversion', partitionData: [{ index: 0, records: null }] };

it.each([1, 2, 3])(
  'stores and answers the same on the direct and the general path (seed %i)',
  async (seed) => {
    const random = randomFrom(seed);
    const name = `topic-${seed}`;
    const wires = [await wireOf(direct()), await wireOf(general())] as const;
    for (const wire of wires)
      await wire.call('CreateTopics', 7, {
        topics: [{ name, numPartitions: PARTITIONS.length, replicationFactor: 1 }],
      });
    const sequences = [0, 0, 0, 0];
    const timestamp = Date.now();
    const randomPart = () => {
      // The last partition does not exist.
      const index = random.chance(0.05) ? 3 : random.below(3);
      const value = () => ({ value: Buffer.alloc(random.below(300), 97 + random.below(26)), timestamp });
      const values = Array.from({ length: 1 + random.below(3) }, value);
      // Some batches repeat a sequence, and some skip one.
      const shift = random.chance(0.15) ? random.below(4) - 2 : 0;
      const producer = { producerId: 7, producerEpoch: 0, baseSequence: sequences[index]! + shift };
      const isIdempotent = random.chance(0.7);
      const records = batchOf(values, isIdempotent ? producer : {});
      if (random.chance(0.05)) records[records.length - 2]! ^= 1;
      else if (isIdempotent && shift === 0) sequences[index]! += values.length;
      return { index, records };
    };
    const requests = Array.from({ length: 150 }, () => ({
      version: 8 + random.below(4),
      acks: random.chance(0.03) ? 2 : 1 - 2 * random.below(2),
      topicData: Array.from({ length: 1 + random.below(2) }, () => ({
        name: random.chance(0.05) ? 'missing' : name,
        partitionData: Array.from({ length: random.below(4) }, randomPart),
      })),
    }));
    const run = async (wire: (typeof wires)[0], more: (typeof DIVERSION)[]) => {
      const answers = await Promise.all(
        requests.map(async ({ version, acks, topicData }) => {
          const answer = await wire.call('Produce', version, { acks, topicData: [...topicData, ...more] });
          return { ...answer, responses: answer.responses.slice(0, topicData.length) };
        }),
      );
      const stored = await Promise.all(
        PARTITIONS.map((partition) => fetchFrom(wire, name, 0, { partition })),
      );
      return { answers, stored };
    };
    const expected = await run(wires[1], [DIVERSION]);
    expect(await run(wires[0], [])).toEqual(expected);
    for (const { records } of expected.stored) expect(records.length).toBeGreaterThan(20);
  },
);
