import { join } from 'node:path';
import { PubSub, type Subscription } from '@google-cloud/pubsub';
import { startTestBroker, type TestBroker } from 'polymq/testing';
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { startStock, type Reserve } from './stock.ts';

const MINUTE = 60_000;
// A wait returns as soon as it is met, so a long limit costs nothing.
const STOCK = { channel: 'gcp.sub.stock', timeoutMs: 30_000 };
const PICKING = { channel: 'gcp.sub.picking' };
const reserve = vi.fn<Reserve>();
let mq: TestBroker;
let pubsub: PubSub;
let application: Subscription;

beforeAll(async () => {
  const config = join(import.meta.dirname, 'polymq.yaml');
  mq = await startTestBroker({ strict: true, config });
  Object.assign(process.env, mq.env);
  pubsub = new PubSub({ projectId: 'shop' });
  application = startStock(pubsub, reserve);
  await mq.waitForConsumer(STOCK);
});

beforeEach(async () => {
  await mq.reset();
  reserve.mockReset().mockResolvedValue(true);
});

afterAll(async () => {
  await application.close();
  await pubsub.close();
  await mq.stop();
});

async function place(id: string): Promise<void> {
  await pubsub.topic('orders').publishMessage({ json: { id, item: 'kettle' } });
}

test('reserves an item', async () => {
  await place('A-1');

  await mq.waitUntilIdle(STOCK);
  await mq.waitForMessage({ ...PICKING, body: { id: 'A-1' } });
  expect(reserve).toHaveBeenCalledExactlyOnceWith({ id: 'A-1', item: 'kettle' });
});

test('announces nothing for an item that is sold out', async () => {
  reserve.mockResolvedValue(false);
  await place('A-2');

  await mq.waitForMessage({ ...STOCK, event: 'acked' });
  await mq.expectNoMessage(PICKING);
});

test('retries a refused announcement after 10 minutes', async () => {
  await mq.faults.add({ channel: 'gcp.reservations', kind: 'error', error: 'PERMISSION_DENIED', count: 1 });
  await place('A-3');
  await mq.waitForMessage({ ...STOCK, event: 'nacked' });
  await mq.expectNoMessage(PICKING);

  await mq.clock.advance(10 * MINUTE);
  await mq.waitUntilIdle(STOCK);
  await mq.waitForMessage({ ...PICKING, body: { id: 'A-3' } });
});
