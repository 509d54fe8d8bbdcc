import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../../rig/deployments/cluster.js';
import { serveCommand, type BrokerNode } from '../../rig/deployments/deployment.js';
import { playRounds, type Round } from './rounds.js';

/** How long a node stays stopped. */
const DOWN_MS = 1_000;

/**
 * Upgrades a cluster one node at a time, under load, from the release whose main file is `release` to this checkout.
 * Then it goes back to the release. Throws if a confirmed message is lost.
 */
export function upgrade(release: string, partitions: number, betweenSendsMs: number): Promise<void> {
  const cluster = new Cluster({ partitions, program: [release] });
  const old = new Set(cluster.nodes);

  const round = (name: string, stop: () => Promise<void>): Round => ({
    name,
    async play() {
      await stop();
      await sleep(DOWN_MS);
      await cluster.start();
      return {};
    },
  });

  const replace = (node: BrokerNode): Promise<void> => {
    old.delete(node);
    node.command = serveCommand();
    return node.end('SIGTERM');
  };

  const goBack = (node: BrokerNode): Promise<void> => {
    old.add(node);
    node.command = serveCommand([release]);
    return node.end('SIGTERM');
  };

  const rounds = [
    round('upgrade a follower', async () => replace(await cluster.follower())),
    // Followers line up by their random ids, so the upgraded node is sure to take over only if it is the last follower.
    round('hand partition 0 to the new node', async () => {
      const leader = await cluster.leader();
      for (const node of old) if (node !== leader) await node.end('SIGTERM');
      if (old.has(leader)) await leader.end('SIGTERM');
      await cluster.leader();
    }),
    round('hand partition 0 back', async () => (await cluster.leader()).end('SIGTERM')),
    round('upgrade the leader', async () => {
      const leader = await cluster.leader();
      await replace(old.has(leader) ? leader : [...old][0]!);
    }),
    round('upgrade the last node', () => replace([...old][0]!)),
    round('take a follower back to the release', async () => goBack(await cluster.follower())),
    // The old node must then lead every partition, from what the new ones have written.
    round('take the others back', async () => {
      for (const node of cluster.nodes) if (!old.has(node)) await goBack(node);
    }),
  ];
  return playRounds(cluster, rounds, {
    betweenSendsMs,
    log: (line) => console.log(`${partitions} partition(s): ${line}`),
  });
}
