import { randomInt } from 'node:crypto';
import { Load } from './exercise.js';
import type { Machine } from './machine.js';
import { Machines, type Hosts } from './machines.js';

/** How long a node stays stopped. */
const DOWN_MS = 1_000;

/** One loopback address for each machine. An upgrade needs no network faults, and so no root. */
function loopback(names: readonly string[]): Hosts {
  const prefix = `127.${randomInt(1, 255)}.${randomInt(1, 255)}`;
  return { address: (name) => `${prefix}.${names.indexOf(name) + 1}`, on: () => [], remove: () => undefined };
}

/**
 * Upgrades a cluster one node at a time, under load, from the release whose main file is `release` to this checkout.
 * Throws if a confirmed message is lost.
 */
export async function upgrade(release: string, partitions: number, betweenSendsMs: number): Promise<void> {
  const machines = new Machines(loopback, partitions);
  const load = new Load(machines, betweenSendsMs);
  const old = new Set(machines.nodes);
  for (const node of old) node.command = machines.nodeCommand(node.name, [release]);
  const title = `${partitions} partition(s)`;
  const describe = (node: Machine): string => `${node.name} (${old.has(node) ? 'old' : 'new'})`;

  const round = async (name: string, stop: () => Promise<readonly Machine[]>): Promise<void> => {
    load.where = name;
    const strike = async (): Promise<() => Promise<void>> => {
      const stopped = await stop();
      return async () => stopped.forEach((node) => node.start());
    };
    const pauses = await load.round(name, async () => strike, DOWN_MS);
    console.log(`${title}: ${pauses}; partition 0 is led by ${describe(await machines.controllerLeader())}`);
  };

  const restart = (node: Machine, action: 'restart' | 'upgrade'): Promise<void> =>
    round(`${action} ${describe(node)}`, async () => {
      await node.end('SIGTERM');
      if (action === 'upgrade' && old.delete(node)) node.command = machines.nodeCommand(node.name);
      return [node];
    });

  // Followers line up by their random ids, so the upgraded node is sure to take over only if it is the last follower.
  const handOverToUpgraded = (): Promise<void> =>
    round('restart the old nodes', async () => {
      const leader = await machines.controllerLeader();
      for (const node of old) if (node !== leader) await node.end('SIGTERM');
      if (old.has(leader)) await leader.end('SIGTERM');
      await machines.controllerLeader();
      return [...old];
    });

  const summary = await load.run(title, async () => {
    await restart(await machines.controllerFollower(), 'upgrade');
    // In the mixed cluster, partition 0 goes from an old node to the new one, and back.
    await handOverToUpgraded();
    await restart(await machines.controllerLeader(), 'restart');
    await restart(await machines.controllerLeader(), 'upgrade');
    for (const node of [...old]) await restart(node, 'upgrade');
  });
  console.log(`${title}: nothing lost: ${summary}`);
}
