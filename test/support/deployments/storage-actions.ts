/* What a fault does to the data that NATS stores. */
import { readdirSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { native } from '../uniform-clients/native.ts';
import { Violation } from '../history/violation.ts';
import { Backlog } from '../workload/backlog.ts';
import { runWorker } from '../workload/worker.ts';
import { end, silence, type Action } from './actions.ts';
import { asHosts, STORAGE_BYTES } from './hosts.ts';
import { CONTROLLER_JOURNAL } from './nats-deployment.ts';
import { preferLeader, takeStreamAway } from './stream-requests.ts';

const FILLER_BYTES = 512 * 1024;
const FILLERS_AT_ONCE = 8;
const STORAGE_FULL = /nearly full|space/i;
/** The time that a damaged server gets to rejoin. It may never become current, so nothing waits for that. */
const REJOIN_MS = 5_000;

/** The hosts close no socket. Their disks lose what was not synced, or everything. */
export function powerOff(loss: 'cutPower' | 'format'): Action {
  return async (victims, deployment) => {
    const cluster = asHosts(deployment);
    const hosts = cluster.hostsOf(victims);
    const attach = await silence(victims, cluster);
    const start = await end('SIGKILL')(victims, cluster);
    await Promise.all(hosts.map(({ disk }) => disk[loss]()));
    return () => {
      for (const { address } of hosts) cluster.network.forgetConnections(address);
      attach();
      start();
    };
  };
}

/**
 * Halves the oldest file of every journal on one host, and kills its node, so that others take over while the damaged
 * server answers. Afterwards the disk is replaced, because damage that stayed would add up with that of later rounds.
 */
export const truncateReplicas: Action = async (victims, deployment) => {
  const cluster = asHosts(deployment);
  const { address, node, server, disk } = cluster.hostsOf(victims)[0]!;
  await server.end();
  const streams = join(disk.path, 'jetstream/POLYMQ/streams');
  for (const stream of readdirSync(streams).filter((name) => name.includes('-journal-'))) {
    const folder = join(streams, stream, 'msgs');
    const blocks = readdirSync(folder).filter((name) => name.endsWith('.blk'));
    const oldest = join(folder, `${Math.min(...blocks.map((name) => parseInt(name, 10)))}.blk`);
    truncateSync(oldest, Math.floor(statSync(oldest).size / 2));
  }
  server.start();
  await sleep(REJOIN_MS);
  // NATS may refuse, and the server then stays a follower.
  if ((await cluster.natsLeader()) !== server)
    await preferLeader(cluster, CONTROLLER_JOURNAL, address).catch(() => undefined);
  await node.end();
  return async () => {
    await server.end();
    await disk.format();
    server.start();
    node.start();
  };
};

/** Sends to one queue until the cluster refuses for lack of space. Only consuming that queue ends the fault. */
export const fillStorage: Action = async (_victims, deployment) => {
  const backlog = new Backlog('filler', FILLER_BYTES);
  const refusals: unknown[] = [];
  while (refusals.length === 0) {
    if (backlog.history.counts.confirmed * FILLER_BYTES > STORAGE_BYTES)
      throw new Violation('unexpected', 'The cluster confirmed more than NATS can store');
    await runWorker(deployment, native, async ({ client, answered }) => {
      const send = (): Promise<void> =>
        backlog.send(client).then(answered, (error: unknown) => {
          if (!STORAGE_FULL.test(String(error))) throw error;
          refusals.push(error);
        });
      await Promise.all(Array.from({ length: FILLERS_AT_ONCE }, send));
    });
  }
  return () => backlog.drain(deployment);
};

/** The nodes start in the middle of a restore, before a partition's streams are back. */
export function removeStreams(partition: number): Action {
  return async (_victims, deployment) => {
    const cluster = asHosts(deployment);
    // A write between the backup and the deletion would really be lost.
    await cluster.stop();
    const restoreCheckpoints = await takeStreamAway(cluster, `polymq-checkpoint-${partition}`);
    const restoreJournal = await takeStreamAway(cluster, `polymq-journal-${partition}`);
    for (const node of cluster.nodes) node.start();
    return async () => {
      await restoreCheckpoints();
      await restoreJournal();
    };
  };
}
