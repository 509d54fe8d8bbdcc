// Upgrades a cluster one node at a time, under load, from a built release to this checkout, and fails if a confirmed message is lost.
// `node --import tsx test/fault/cluster/upgrade.ts --from DIR [--partitions 1,16] [--between-sends-ms 5]`
import { randomInt } from 'node:crypto';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { natsMissing } from '../../support/cluster/nats-server.js';
import { Load } from './exercise.js';
import type { Machine } from './machine.js';
import { Machines, type Hosts } from './machines.js';

/** How long a node stays stopped. */
const DOWN_MS = 1_000;
/** Which follower takes over depends on random node ids, so a certain one may need several hand-overs. */
const HAND_OVERS_MAX = 30;

function refuse(message: string): never {
  console.error(message);
  process.exit(1);
}

/** One loopback address for each machine. An upgrade needs no network faults, and so no root. */
function loopback(names: readonly string[]): Hosts {
  const prefix = `127.${randomInt(1, 255)}.${randomInt(1, 255)}`;
  return { address: (name) => `${prefix}.${names.indexOf(name) + 1}`, on: () => [], remove: () => undefined };
}

async function upgrade(release: string, partitions: number, betweenSendsMs: number): Promise<void> {
  const machines = new Machines(loopback, partitions);
  const load = new Load(machines, betweenSendsMs);
  const old = new Set(machines.nodes);
  for (const node of old) node.command = machines.nodeCommand(node.name, [release]);
  const title = `${partitions} partition(s)`;
  const describe = (node: Machine): string => `${node.name} (${old.has(node) ? 'old' : 'new'})`;

  const restart = async (node: Machine, action: 'restart' | 'upgrade'): Promise<void> => {
    load.where = `${action} ${describe(node)}`;
    const stop = async (): Promise<() => Promise<void>> => {
      await node.end('SIGTERM');
      if (action === 'upgrade' && old.delete(node)) node.command = machines.nodeCommand(node.name);
      return async () => node.start();
    };
    const pauses = await load.round(load.where, async () => stop, DOWN_MS);
    console.log(`${title}: ${pauses}; partition 0 is led by ${describe(await machines.controllerLeader())}`);
  };

  const summary = await load.run(title, async () => {
    await restart(await machines.controllerFollower(), 'upgrade');
    // In the mixed cluster, partition 0 goes from an old node to the new one, and back.
    for (let count = 0; old.has(await machines.controllerLeader()); count++) {
      if (count === HAND_OVERS_MAX) throw new Error('The upgraded node never takes over partition 0');
      await restart(await machines.controllerLeader(), 'restart');
    }
    await restart(await machines.controllerLeader(), 'restart');
    await restart(await machines.controllerLeader(), 'upgrade');
    for (const node of [...old]) await restart(node, 'upgrade');
  });
  console.log(`${title}: nothing lost: ${summary}`);
}

const { values } = parseArgs({
  options: {
    from: { type: 'string', default: '' },
    partitions: { type: 'string', default: '1,16' },
    'between-sends-ms': { type: 'string', default: '5' },
  },
});
const release = resolve(values.from, 'dist/app/main.js');
const counts = values.partitions.split(',').map(Number);
const betweenSendsMs = Number(values['between-sends-ms']);
if (values.from === '' || !existsSync(release))
  refuse('--from must name the folder of a built release, which has dist/app/main.js');
if (!counts.every((count) => Number.isInteger(count) && count > 0))
  refuse('--partitions must be a list of positive whole numbers, such as 1,16');
if (!(betweenSendsMs >= 0)) refuse('--between-sends-ms must be a number that is not negative');
if (process.platform !== 'linux') refuse('This script needs Linux, where all of 127.0.0.0/8 is loopback');
if (natsMissing !== undefined) refuse(natsMissing);
// The servers and nodes are killed when this process exits.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));
for (const partitions of counts) await upgrade(release, partitions, betweenSendsMs);
