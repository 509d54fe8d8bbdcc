import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../../support/deployments/cluster.ts';
import { serveCommand, type BrokerNode } from '../../support/deployments/deployment.ts';
import { LOG_DISTURBANCES } from '../../support/deployments/disturbances.ts';
import { playRounds, type Round } from './rounds.ts';
import { routed, startKafkaLedger, startPushes } from './upgrade-loads.ts';

/** How long a node stays stopped. */
const DOWN_MS = 1_000;

/**
 * Upgrades a cluster one node at a time, under load, from the release whose main file is `release` to this checkout.
 * Then it goes back to the release. With several partitions, it upgrades again, kills a node, and starts the release in its place.
 * `isShort` goes on to that second upgrade as soon as each version has led the other.
 * Throws if a confirmed message or offset is lost.
 */
export function upgrade(
  release: string,
  partitions: number,
  betweenSendsMs: number,
  isShort: boolean,
): Promise<void> {
  const environment = { ...LOG_DISTURBANCES, CONNECTORS_AMQP_SPREAD_VHOSTS: '*' };
  const cluster = new Cluster({ partitions, program: [release], environment });
  const old = new Set(cluster.nodes);
  if (partitions > 1) cluster.disturbances.watch(cluster.nodes);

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
    round('go back to the release', async () => {
      await goBack(await cluster.follower());
      await cluster.start();
      // The old node must then lead every partition, from what the new ones have written.
      for (const node of cluster.nodes) if (!old.has(node)) await goBack(node);
    }),
  ];
  const finalRounds = [
    round('upgrade all again', async () => {
      for (const node of cluster.nodes) {
        await replace(node);
        node.start();
        await cluster.until(`${node.name} to be ready`, () => node.get('/ready'));
      }
    }),
    round('kill the leader and start the release in its place', async () => {
      const node = await cluster.leader();
      await node.end();
      await cluster.leader();
      await goBack(node);
    }),
  ];
  const mixedRounds = isShort ? rounds.slice(0, 2) : rounds;
  return playRounds(
    cluster,
    partitions > 1 ? [...mixedRounds, ...finalRounds] : mixedRounds,
    {
      betweenSendsMs,
      log: (line) => console.log(`${partitions} partition(s): ${line}`),
    },
    { protocols: [routed], loads: [startPushes, startKafkaLedger] },
  );
}
