// Runs the cluster faults for any number of rounds or minutes. test/support/README.md lists the options.
// `npm run fault -- cluster --rounds 100 --seed 7 --faults kill-owner,cut-owner`
import { parseArgs } from 'node:util';
import { buildCurrentNats } from '../../../scripts/build-nats.ts';
import { parseFault } from '../../support/deployments/faults.ts';
import { networkMissing } from '../../support/deployments/network.ts';
import { runClusterFaults } from './schedule.ts';

const { values } = parseArgs({
  options: {
    rounds: { type: 'string' },
    minutes: { type: 'string' },
    'default-pings': { type: 'boolean', default: false },
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
    partitions: { type: 'string' },
    'between-sends-ms': { type: 'string', default: '1500' },
    faults: { type: 'string', default: '' },
  },
});

function fail(message: string): never {
  console.error(message);
  process.exit(1);
}

function positive(name: 'rounds' | 'minutes' | 'partitions'): number | undefined {
  if (values[name] === undefined) return undefined;
  return Number(values[name]) > 0 ? Number(values[name]) : fail(`--${name} must be a positive number`);
}

if (networkMissing !== undefined) fail(networkMissing);
if (!buildCurrentNats()) process.exit(1);
// The namespaces and programs are removed by `exit` handlers, which a signal would skip.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));
const seed = Number(values.seed);
console.log(`seed ${seed}`);
await runClusterFaults({
  rounds: positive('rounds'),
  minutes: positive('minutes'),
  hasDefaultPings: values['default-pings'],
  seed,
  partitions: positive('partitions'),
  betweenSendsMs: Number(values['between-sends-ms']),
  faults: values.faults
    .split(',')
    .filter((name) => name !== '')
    .map(parseFault),
  log: (line) => console.log(line),
}).catch((error: unknown) => {
  // The programs' output follows the first line of dashes, and is in the kept logs.
  fail(String(error).split('\n--- ')[0]!);
});
