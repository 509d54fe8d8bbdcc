import { expect, it, onTestFinished, vi } from 'vitest';
import { MemoryCluster } from '../../../test/support/cluster/memory-cluster.js';
import { WatchedJournal } from '../../../test/support/core/watched-journal.js';
import { SystemClock } from '../../base/clock.js';
import { silentLog } from '../../base/log.js';
import { openBroker } from '../../core/broker.js';
import { channelName } from '../../core/channel-name.js';
import { CONTROLLER } from '../../core/ports/peer-partitions.js';
import { featuresInUse, INDEPENDENT_PARTITIONS, NUMBERED_CALLS } from '../../core/ports/store-features.js';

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
  expect(featuresInUse(broker.registry)).toEqual([INDEPENDENT_PARTITIONS, NUMBERED_CALLS]);
});
