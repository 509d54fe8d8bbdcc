// Runs the kill test for any number of kills: `npm run fault -- kills --kills 1000 --seed 7 --lanes 2 --only sqs,amqp`.
import { parseArgs } from 'node:util';
import { runKills } from './kills.ts';

const { values } = parseArgs({
  options: {
    kills: { type: 'string', default: '100' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
    only: { type: 'string', default: '' },
    // The number of brokers that are tested in parallel, each with its own seed. Most of a kill's time is spent waiting
    // for leases to end.
    lanes: { type: 'string', default: '1' },
  },
});
const only = values.only.split(',').filter((name) => name !== '');
const lanes = Number(values.lanes);
const kills = Math.ceil(Number(values.kills) / lanes);
await Promise.all(
  Array.from({ length: lanes }, async (_, lane) => {
    const seed = Number(values.seed) + lane;
    const log = (line: string): void => console.log(`seed ${seed}: ${line}`);
    log(`${kills} kills`);
    log(await runKills({ kills, seed, only, log, keepStore: true }));
  }),
);
