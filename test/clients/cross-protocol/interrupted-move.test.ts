import { expect, it, onTestFinished, vi } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import { openBroker } from '../../../src/core/broker.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { MemoryJournal, type MemoryFaults } from '../../../src/journal/memory/index.ts';
import { startServer } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';

it('a move that a crash interrupts does not use up the last delivery of a message', async () => {
  const channel = channelName('from');
  const faults: MemoryFaults = {};
  const journal = new MemoryJournal({ faults });
  const running = await startServer({ journal, connectors: ['gcp', 'native'] });
  onTestFinished(() => running.stop());
  const api = new AdminApi(running);
  await api.create('native-queue', { name: channel });
  await api.create('pubsub-topic', { name: 'topic' });
  await api.create('pubsub-subscription', { name: 'all', topic: 'topic' });
  await running.broker.send([{ channel, body: Buffer.from('x'), policy: { maxReceiveCount: 1 } }], {
    form: 'send',
  });

  faults.holdCommits = true;
  const appends = vi.spyOn(journal, 'append');
  const moving = api.call('POST', 'queues/from/move', { to: 'gcp.topic' });
  await expect.poll(() => appends.mock.calls.length).toBeGreaterThan(1);
  faults.holdCommits = false;
  journal.commit();
  const image = journal.image();
  await moving;

  const clock = new ManualClock(Date.now() + 3_600_000);
  const broker = await openBroker({ journal: new MemoryJournal({ image }), clock, log: silentLog });
  clock.advance(1000);
  expect(broker.queueStats(channel)).toMatchObject({ ready: 1 });
  await broker.close();
});
