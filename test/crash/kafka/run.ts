// Runs the Kafka ledger for any number of faults: `npm run fault -- kafka --faults 100 --seed 7 --partitions 4`.
import { parseArgs } from 'node:util';
import type { Fault } from '../../support/deployments/faults.ts';
import { randomFrom } from '../../support/harness/random.ts';
import { runLedgers } from '../ledgers/ledger.ts';
import { kafkaLedger } from './ledger.ts';

const CLUSTER_FAULTS: Fault[] = [
  'kill-owner',
  'kill-standby',
  'freeze-owner',
  'freeze-standby',
  'stop-owner',
];

const { values } = parseArgs({
  options: {
    faults: { type: 'string', default: '50' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
    // The partitions of a cluster of three nodes. Without it, one node is killed.
    partitions: { type: 'string' },
  },
});
const seed = Number(values.seed);
const shape = values.partitions === undefined ? 'single' : Number(values.partitions);
const random = randomFrom(seed);
const kinds: readonly Fault[] = shape === 'single' ? ['kill-owner'] : CLUSTER_FAULTS;
const faults = Array.from({ length: Number(values.faults) }, () => kinds[random.below(kinds.length)]!);
const problems = await runLedgers({
  ledgers: [kafkaLedger],
  shape,
  faults,
  copies: { backup: 'single' },
  seed,
});
console.log([...problems, `Seed ${seed}: ${faults.length} faults, ${problems.length} problems`].join('\n'));
process.exitCode = problems.length === 0 ? 0 : 1;
