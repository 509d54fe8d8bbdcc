import { beforeAll, describe, expect, it, vi } from 'vitest';
import { PartitionStores } from '../../../../src/cluster/keyed/partition-stores.ts';
import { PendingOffsets } from '../../../../src/connectors/kafka/partitioned/pending-offsets.ts';
import { allowInternalErrors } from '../../../support/harness/internal-errors.ts';
import { repeatAlone, scaled, seedOr, thinned } from '../../../support/harness/switches.ts';
import { withoutStacks } from '../../stacks.ts';
import { PartitionedWorld } from '../world.ts';
import { KafkaWorld } from './world.ts';
import { WindowWorld } from './window-world.ts';

const SEEDS = scaled(20);
const FIRST_SEED = seedOr(1);
const SEEDS_OF_A_BUG = 20;
/** A seed that runs alone prints its events. */
const tell = SEEDS === 1 ? (line: string): void => void process.stdout.write(`${line}\n`) : undefined;

const BUGS = {
  'the move forgets the offsets of open transactions'() {
    const keep = Reflect.get(PartitionStores.prototype, 'keep');
    return vi.spyOn(PartitionStores.prototype, 'keep').mockImplementation(function (
      this: PartitionStores,
      state,
    ) {
      return keep.call(this, { ...state, derive: () => [] });
    });
  },
  "a transaction completes although its group's partition has failed"() {
    const settle = Reflect.get(PendingOffsets.prototype, 'settle');
    let calls = 0;
    return vi.spyOn(PendingOffsets.prototype, 'settle').mockImplementation(async function (
      this: PendingOffsets,
      commit,
    ) {
      if (++calls % 3 > 0) await settle.call(this, commit);
    });
  },
};

describe("Kafka's coordinators in a cluster that is migrated while everything goes wrong", () => {
  // The first world imports modules, which must not happen in virtual time.
  beforeAll(async () => {
    await new PartitionedWorld({ seed: 1 }).run();
  });

  it(`keep every offset, and commit each transaction exactly once, ${SEEDS} seeds`, async () => {
    if (SEEDS > 1) withoutStacks();
    let transactions = 0;
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      try {
        transactions += (await new KafkaWorld({ seed, tell }).run()).clients.transactions;
      } catch (error) {
        throw new Error(`seed ${seed} (${repeatAlone(seed)} runs it alone)`, { cause: error });
      }
    }
    // Faults that let no traffic through would find no bugs.
    if (SEEDS > 1) expect(transactions).toBeGreaterThan(SEEDS * 5);
  });

  it(`keep a share group's acknowledgements, and store each dead letter once, ${SEEDS} seeds`, async () => {
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++)
      await new WindowWorld({ seed, tell }).run().catch((cause: unknown) => {
        throw new Error(`seed ${seed} (${repeatAlone(seed)} runs it alone)`, { cause });
      });
  });

  it.each(thinned(Object.entries(BUGS), 2))('find a planted bug: %s', async (_, plant) => {
    allowInternalErrors(/./);
    const bug = plant();
    const seeds = async (): Promise<void> => {
      for (let seed = 1; seed <= SEEDS_OF_A_BUG; seed++) await new KafkaWorld({ seed }).run();
    };
    await expect(seeds().finally(() => bug.mockRestore())).rejects.toThrow('pipeline');
  });
});
