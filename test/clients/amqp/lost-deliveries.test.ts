import { once } from 'node:events';
import { expect, it, onTestFinished, vi } from 'vitest';
import { BrokerError } from '../../../src/core/errors.ts';
import { QueueService } from '../../../src/core/queue/queue-service.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { startServer } from '../../support/broker/server.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { clientOf, transactional } from '../../support/cluster/amqp-nodes.ts';

it('answers a running commit before it closes a channel whose deliveries were requeued', async () => {
  const journal = new MemoryJournal();
  const server = await startServer({ connectors: ['amqp'], journal });
  onTestFinished(() => server.stop(0));
  const raw = await RawAmqp.open(server.address('amqp').port);
  for (const queue of ['in', 'out']) await raw.declare(queue, { durable: true });
  const consume = vi.spyOn(QueueService.prototype, 'consume');
  await raw.consume('in', 'tag');
  await raw.call(1, 'tx.select', {});
  journal.faults.holdCommits = true;
  raw.publish('out', 'result', { properties: { deliveryMode: 2 } });
  raw.send(1, 'tx.commit', {});
  await expect.poll(() => server.broker.stats().messages).toBe(1);
  consume.mock.calls[0]![0].onCancel(new BrokerError('lease-lost', 'The leader has given up on this node'));
  journal.faults.holdCommits = false;
  journal.commit();
  expect(await raw.answer()).toContain('commit-ok');
  expect(await raw.answer()).toContain('406');
});

it('says that a transaction is rolled back, because its commit may be on its way', async () => {
  const server = await startServer({ connectors: ['amqp'], journal: new MemoryJournal() });
  onTestFinished(() => server.stop(0));
  const client = await clientOf({ port: (name) => server.address(name).port });
  const { channel } = await transactional(client);
  await channel.assertQueue('in');
  const consume = vi.spyOn(QueueService.prototype, 'consume');
  await channel.consume('in', () => undefined);
  const closed = once(channel, 'error');
  consume.mock.lastCall![0].onCancel(new BrokerError('lease-lost', 'The leader has given up on this node'));
  expect(String(await closed)).toContain('the open transaction was rolled back');
  await client.connection.close();
});
