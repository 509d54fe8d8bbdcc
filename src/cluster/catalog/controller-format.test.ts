import { expect, it, onTestFinished, vi } from 'vitest';
import { MemoryCluster } from '../../../test/support/cluster/memory-cluster.ts';
import { WatchedJournal } from '../../../test/support/core/watched-journal.ts';
import { SystemClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { openBroker } from '../../core/broker.ts';
import { channelName } from '../../core/channel-name.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import { featuresInUse, STORE_FEATURES } from '../../core/ports/store-features.ts';

const channel = channelName('dead-letters');

it('a node that migrates serves nothing, but knows the queues for the dead letters of that time', async () => {
  const journal = new WatchedJournal({ extentBytes: 4096 });
  const old = await openBroker({ journal, clock: new SystemClock(), log: silentLog });
  await old.change([{ do: 'create-queue', channel }]);
  await old.close();

  const cluster = new MemoryCluster({ partitions: 2, journals: new Map([[CONTROLLER, journal]]) });
  onTestFinished(() => cluster.stop());
  let meanwhile: unknown;
  vi.spyOn(WatchedJournal.prototype, 'writeCheckpoint').mockImplementationOnce(function (
    this: WatchedJournal,
    ...checkpoint
  ) {
    const { isCurrent, catalog } = cluster.nodes[0]!.node.access;
    meanwhile = { isCurrent, knowsQueue: catalog.channels.queue.has(channel) };
    return this.memory.writeCheckpoint(...checkpoint);
  });
  const { broker } = await cluster.join();
  expect(meanwhile).toEqual({ isCurrent: false, knowsQueue: true });
  expect(new Set(featuresInUse(broker.registry))).toEqual(new Set(STORE_FEATURES.keys()));
});
