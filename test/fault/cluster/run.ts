// Runs the cluster faults for any number of rounds:
// `npm run fault -- cluster --rounds 100 --seed 7 --faults kill-owner,cut-owner`
import { parseArgs } from 'node:util';
import { natsMissing } from '../../support/cluster/nats-server.js';
import { parseFault } from '../../rig/deployments/faults.js';
import { networkMissing } from '../../rig/deployments/network.js';
import { runClusterFaults } from './schedule.js';

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '28' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
    partitions: { type: 'string' },
    'between-sends-ms': { type: 'string', default: '200' },
    faults: { type: 'string', default: '' },
  },
});
const missing = networkMissing ?? natsMissing;
if (missing !== undefined) {
  console.error(missing);
  process.exit(1);
}
// The namespaces and programs are removed by `exit` handlers, which a signal would skip.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));
const seed = Number(values.seed);
console.log(`seed ${seed}`);
await runClusterFaults({
  rounds: Number(values.rounds),
  seed,
  partitions: values.partitions === undefined ? undefined : Number(values.partitions),
  betweenSendsMs: Number(values['between-sends-ms']),
  faults: values.faults
    .split(',')
    .filter((name) => name !== '')
    .map(parseFault),
  log: (line) => console.log(line),
});
