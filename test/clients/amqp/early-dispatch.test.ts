import { afterAll, beforeAll, expect, it } from 'vitest';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import type { AmqpServer } from './amqp-server.ts';
import { startAmqpServer } from './amqp-server.ts';

let server: AmqpServer;
beforeAll(async () => {
  // This file holds back the commits of its journal, so it runs on one node.
  server = await startAmqpServer({ alone: true });
});
afterAll(() => server.stop());

/** Holds all commits while `run` runs. */
async function withoutDisk(run: () => Promise<void>): Promise<void> {
  server.faults.holdCommits = true;
  try {
    await run();
  } finally {
    server.faults.holdCommits = false;
    server.journal.commit();
  }
}

it('a waiting consumer gets a message before it is on disk, and the confirm follows the write', async () => {
  const publisher = await RawAmqp.open(server.port);
  const consumer = await RawAmqp.open(server.port);
  await publisher.declare('early', { durable: true });
  await publisher.call(1, 'confirm.select', { nowait: false });
  expect(await consumer.consume('early', 't')).toBe('basic.consume-ok t');
  await withoutDisk(async () => {
    publisher.publish('early', 'at once', { properties: { deliveryMode: 2 } });
    expect(await consumer.answer()).toContain('deliver t #1 /early "at once"');
    expect(await publisher.restWhileHeld()).toEqual([]);
  });
  expect(await publisher.answer()).toBe('basic.ack 1 false');
  for (const raw of [publisher, consumer]) await raw.close();
});

it('in a transaction, or with basic.get, a message is delivered only once it is on disk', async () => {
  const publisher = await RawAmqp.open(server.port);
  const consumer = await RawAmqp.open(server.port);
  await publisher.declare('late', { durable: true });
  await consumer.consume('late', 't');
  await publisher.call(1, 'tx.select', {});
  await withoutDisk(async () => {
    publisher.publish('late', 'together');
    publisher.send(1, 'tx.commit', {});
    expect(await publisher.restWhileHeld()).toEqual([]);
    expect(await consumer.restWhileHeld()).toEqual([]);
  });
  expect(await consumer.answer()).toContain('deliver t #1 /late "together"');
  expect(await publisher.answer()).toBe('tx.commit-ok');
  for (const raw of [publisher, consumer]) await raw.close();
});
