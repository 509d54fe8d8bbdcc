// Without the test API, only the timer takes samples. `npm run test:cluster` asks a node that leads no partition.
import { expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../../src/base/clock.ts';
import type { Json } from '../../../../src/ops/api/responses/json.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';
import { native } from '../../../support/uniform-clients/native.ts';
import { metricsOf, startServer } from '../../../support/broker/server.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';
import { KafkaWireClient } from '../../../support/protocol-helpers/kafka-wire.ts';
import { setGroup, ShareMember } from '../../../support/kafka/share-member.ts';
import { bodies, take } from './scene.ts';

it('finds the problems of queues and groups wherever they are led, and names their clients', async () => {
  const clock = new ManualClock(Date.now());
  const server = await startServer({ clock, connectors: ['native', 'kafka'] });
  onTestFinished(() => server.stop(0));
  const port = (listener: string): number => server.address(listener).port;
  const [queues, topics] = [await native.connect({ port }), await kafka.connect({ port })];
  const wire = await KafkaWireClient.connect(port('kafka'), 'share-app');
  onTestFinished(async () => {
    queues.cut();
    topics.cut();
    await wire.close();
  });
  const held = [];
  for (const name of ['a', 'b', 'c', 'd']) {
    await queues.create(name);
    await queues.send(name, bodies(2));
    const consumer = await queues.consume(name);
    held.push({ consumer, deliveries: await take(consumer, 2) });
  }
  await topics.create('orders');
  await topics.send('orders', bodies(2));
  await setGroup(wire, 'workers', {
    'share.auto.offset.reset': 'earliest',
    'share.session.timeout.ms': '3600000',
  });
  const member = await new ShareMember(wire, 'ann').join();
  expect(await member.fetch()).toBe('0-1#1');

  const api = new AdminApi(server);
  const afterNextSample = (): Promise<Json<'ProblemList'>> => {
    clock.advance(10_000);
    return api.call('GET', 'problems');
  };
  const patiently = { interval: 5, timeout: 90_000 };
  const stalled = { code: 'consumer-stalled', connection: { id: expect.stringMatching(/^native-grpc-/) } };
  await expect.poll(afterNextSample, patiently).toMatchObject({
    isComplete: true,
    problems: [stalled, stalled, stalled, stalled, { code: 'partition-blocked', consumer: 'share-app' }],
  });
  expect(await metricsOf(server)).toContain('polymq_problems{code="consumer-stalled"} 4\n');
  for (const { consumer, deliveries } of held) await consumer.ack(deliveries);
  expect([await member.fetch(), await member.ack(0, 1, 'accept')]).toEqual(['0-1#2', 'NONE']);
  await expect.poll(afterNextSample, patiently).toMatchObject({ problems: [] });
});
