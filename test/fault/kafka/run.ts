// Runs the Kafka ledger for any number of faults: `npm run fault -- kafka --faults 100 --seed 7 --partitions 4`.
import { parseArgs } from 'node:util';
import { randomFrom } from '../../support/harness/random.js';
import { CLUSTER_FAULTS, type Fault } from '../nodes.js';
import { runLedger } from './ledger.js';

const { values } = parseArgs({
  options: {
    faults: { type: 'string', default: '50' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
    // The partitions of a cluster of three nodes. Without it, one node is killed.
    partitions: { type: 'string' },
  },
});
const seed = Number(values.seed);
const natsPartitions = values.partitions === undefined ? undefined : Number(values.partitions);
const random = randomFrom(seed);
const kinds: readonly Fault[] = natsPartitions === undefined ? ['kill-controller'] : CLUSTER_FAULTS;
const faults = Array.from({ length: Number(values.faults) }, () => kinds[random.below(kinds.length)]!);
const { problems, summary } = await runLedger({ natsPartitions, faults, seed, log: console.log });
console.log(
  [...problems, `Seed ${seed}: ${faults.length} faults, ${summary}, ${problems.length} problems`].join('\n'),
);
process.exitCode = problems.length === 0 ? 0 : 1;
