import { join } from 'node:path';
import { SQS } from '@aws-sdk/client-sqs';
import { startTestBroker, type TestBroker } from 'polymq/testing';
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { OrderService, type Payments } from './order-service.js';

const MINUTE = 60_000;
const channel = 'sqs.orders';
const charge = vi.fn<Payments['charge']>();
const stopping = new AbortController();
let mq: TestBroker;
let service: OrderService;
let running: Promise<void>;

beforeAll(async () => {
  mq = await startTestBroker({ strict: true, config: join(import.meta.dirname, '../polymq.yaml') });
  Object.assign(process.env, mq.env);
  const sqs = new SQS({ endpoint: mq.env.AWS_ENDPOINT_URL });
  const { QueueUrl = '' } = await sqs.getQueueUrl({ QueueName: 'orders' });
  service = new OrderService(sqs, QueueUrl, { charge });
  running = service.run(stopping.signal);
});

beforeEach(async () => {
  await mq.reset();
  charge.mockReset();
  service.idempotent = true;
});

afterAll(async () => {
  stopping.abort();
  await running;
  await mq.stop();
});

test('charges an order', async () => {
  await service.place({ id: 'A-1', cents: 350 });

  await mq.waitForMessage({ channel, event: 'acked', body: { id: 'A-1' } });
  expect(charge).toHaveBeenCalledExactlyOnceWith({ id: 'A-1', cents: 350 });
});

test('a duplicate catches a consumer that is not idempotent', async () => {
  service.idempotent = false;
  await mq.faults.add({ channel, kind: 'duplicate', count: 1 });
  await service.place({ id: 'A-2', cents: 350 });

  await mq.waitUntilIdle({ channel });
  expect(charge).toHaveBeenCalledTimes(2); // The customer has paid twice.
});

test('an idempotent consumer charges a duplicate once', async () => {
  await mq.faults.add({ channel, kind: 'duplicate', count: 1 });
  await service.place({ id: 'A-3', cents: 350 });

  await mq.waitForMessage({ channel, event: 'delivered', count: 2 });
  await mq.waitUntilIdle({ channel });
  expect(charge).toHaveBeenCalledTimes(1);
});

test('retries a failed payment after 15 minutes', async () => {
  charge.mockRejectedValueOnce(new Error('The payment provider is down'));
  await service.place({ id: 'A-4', cents: 350 });
  await mq.waitForMessage({ channel, event: 'delivered' });

  await mq.clock.advance(14 * MINUTE);
  await mq.expectNoMessage({ channel, event: 'lease-expired', timeoutMs: 0 });

  await mq.clock.advance(MINUTE);
  await mq.waitForMessage({ channel, event: 'acked' });
  expect(charge).toHaveBeenCalledTimes(2);
});
