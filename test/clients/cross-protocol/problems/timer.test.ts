// Without the test API, only the timer takes samples. `npm run test:cluster` asks a node that leads no partition.
import { expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../../src/base/clock.ts';
import {
  encodeAssignment,
  encodeSubscription,
} from '../../../../src/connectors/kafka/wire/consumer-protocol.ts';
import type { Json } from '../../../../src/ops/api/responses/json.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';
import { native } from '../../../support/uniform-clients/native.ts';
import { metricsOf, startServer } from '../../../support/broker/server.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';
import { KafkaWireClient } from '../../../support/protocol-helpers/kafka-wire.ts';
import { setGroup, ShareMember } from '../../../support/kafka/share-member.ts';
import { fetchFrom } from '../../kafka/kafka-server.ts';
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

it("sees a member's repeated fetches, although they go to another node than its coordinator", async () => {
  const clock = new ManualClock(Date.now());
  const config = { connectors: { kafka: { groupInitialRebalanceDelayMs: 0 } } };
  const server = await startServer({ clock, connectors: ['kafka'], config });
  onTestFinished(() => server.stop(0));
  const port = (listener: string): number => server.address(listener).port;
  const producer = await kafka.connect({ port });
  const wire = await KafkaWireClient.connect(port('kafka'), 'failing-app');
  onTestFinished(async () => {
    producer.cut();
    await wire.close();
  });
  await producer.create('orders');
  await producer.send('orders', bodies(2));
  const groupId = 'billing';
  const { memberId, generationId } = await wire.call('JoinGroup', 3, {
    groupId,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: encodeSubscription({ topics: ['orders'] }) }],
    sessionTimeoutMs: 300_000,
    rebalanceTimeoutMs: 3_600_000,
  });
  const member = { groupId, memberId, generationId };
  const assignment = encodeAssignment({ assignedPartitions: [{ topic: 'orders', partitions: [0] }] });
  await wire.call('SyncGroup', 3, { ...member, assignments: [{ memberId, assignment }] });

  const afterNextFailure = async (): Promise<Json<'ProblemList'>> => {
    await wire.call('Heartbeat', 3, member);
    await fetchFrom(wire, 'orders', 0);
    clock.advance(10_000);
    return new AdminApi(server).call('GET', 'problems');
  };
  await expect.poll(afterNextFailure, { interval: 5, timeout: 90_000 }).toMatchObject({
    problems: [{ code: 'partition-blocked', message: expect.stringMatching(/has fetched it \d+ times/) }],
  });
});
