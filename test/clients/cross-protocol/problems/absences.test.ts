// A consumer that is away for a moment raises no alarm, and hides none.
import { describe, expect, it } from 'vitest';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import type { Protocol } from '../../../support/uniform-clients/client.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';
import { native } from '../../../support/uniform-clients/native.ts';
import { pubSub } from '../../../support/uniform-clients/pubsub.ts';
import { serviceBus, serviceBusTopic } from '../../../support/uniform-clients/service-bus.ts';
import { sqs, sqsFifo } from '../../../support/uniform-clients/sqs.ts';
import { bodies, LEASE_MS, STEP_MS, take, useScenes, type Problem } from './scene.ts';

const newScene = useScenes();
const codesOf = (problems: readonly Problem[]): string[] => problems.map(({ code }) => code);

describe('a consumer that has just left', () => {
  it('is missed only after a minute', async () => {
    const scene = newScene();
    const client = await scene.connect(amqp);
    await client.create(scene.name);
    await client.send(scene.name, bodies(1));
    const worker = await scene.connect(amqp);
    const consumer = await worker.consume(scene.name);
    await consumer.ack(await take(consumer, 1));
    await scene.steps(3);
    await worker.close();
    await client.send(scene.name, bodies(1));
    expect([...(await scene.problems()), ...(await scene.step())]).toEqual([]);
    expect(codesOf(await scene.step())).toEqual(['no-consumer']);
  });

  it('shows its loop although no sample finds the message in flight', async () => {
    const scene = newScene();
    const client = await scene.connect(amqp);
    await client.create(scene.name);
    await client.send(scene.name, bodies(1));
    const crashFourTimes = async (): Promise<void> => {
      for (let i = 0; i < 4; i++) {
        const worker = await scene.connect(amqp);
        await take(await worker.consume(scene.name), 1);
        await worker.close();
      }
    };
    expect(codesOf(await scene.steps(4, crashFourTimes))).toEqual(['redelivery-loop']);
  });

  it('leaves its partition blocked, and its group is missed only after a minute', async () => {
    const scene = newScene();
    const client = await scene.connect(kafka);
    await client.create(scene.name);
    await client.send(scene.name, bodies(4));
    const member = await scene.shareMember('app', { 'share.record.lock.duration.ms': `${LEASE_MS}` });
    expect(await member.fetch()).toBe('0-3#1');
    await scene.steps(4);
    expect(codesOf(await scene.step())).toEqual(['partition-blocked']);
    await member.leave();
    expect(codesOf(await scene.step())).toEqual(['partition-blocked']);
    expect(codesOf(await scene.step())).toEqual(['no-consumer']);
  });

  it('leaves its ordered group blocked between two deliveries', async () => {
    const scene = newScene();
    const client = await scene.connect(sqsFifo);
    await client.create(scene.name, { leaseMs: 600_000 });
    await client.send(scene.name, bodies(3, { key: 'k' }));
    const consumer = await client.consume(scene.name, { prefetch: 0 });
    let held = await take(consumer, 1);
    const seen = await scene.steps(5, async () => {
      await consumer.release(held);
      held = await take(consumer, 1);
    });
    expect(codesOf(seen)).toContain('group-blocked');
    await consumer.release(held);
    expect(codesOf(await scene.step())).toContain('group-blocked');
  });
});

describe('a consumer that has yet to come', () => {
  it.each<Protocol>([amqp, sqs, pubSub, serviceBus, serviceBusTopic, native])(
    'is missed only when messages of $name have waited for a minute',
    async (protocol) => {
      const scene = newScene();
      const client = await scene.connect(protocol);
      await client.create(scene.name);
      await scene.steps(2);
      await client.send(scene.name, bodies(1));
      expect([...(await scene.problems()), ...(await scene.step())]).toEqual([]);
      expect(codesOf(await scene.step())).toEqual(['no-consumer']);
    },
  );

  it('has that minute again after a quiet time, from when a delayed message is due', async () => {
    const scene = newScene();
    const client = await scene.connect(sqs);
    await client.create(scene.name);
    await client.send(scene.name, bodies(1));
    const consumer = await client.consume(scene.name, { prefetch: 0 });
    await consumer.ack(await take(consumer, 1));
    await client.send(scene.name, bodies(1, { delayMs: 3 * STEP_MS }));
    expect(await scene.steps(4)).toEqual([]);
    expect(codesOf(await scene.step())).toEqual(['no-consumer']);
  });

  it('is missed although no message lives for a minute', async () => {
    const scene = newScene();
    await scene.api.create('amqp-queue', { name: scene.name, arguments: { 'x-message-ttl': 50_000 } });
    await scene.steps(3, () => scene.api.send(amqp.channelOf(scene.name)));
    expect(codesOf(await scene.problems())).toContain('no-consumer');
  });
});

it.each([serviceBus, serviceBusTopic])(
  '$name: the holder of a session counts as a consumer until a minute after it has left',
  async (protocol) => {
    const scene = newScene();
    const client = await scene.connect(protocol);
    await client.create(scene.name, { leaseMs: 300_000, settings: { requiresSession: true } });
    await client.send(scene.name, bodies(1, { key: 'next' }));
    const { receiver } = await client.consume(scene.name, { session: 'first', prefetch: 0 });
    expect(await scene.steps(3)).toEqual([]);
    await receiver.close();
    expect(await scene.step()).toEqual([]);
    expect(codesOf(await scene.step())).toEqual(['no-consumer']);
  },
);

it('the work queue of a retry loop is no dead-letter queue while its consumer restarts', async () => {
  const scene = newScene();
  const { api, name } = scene;
  await api.create('amqp-exchange', { name, type: 'fanout' });
  await api.create('amqp-queue', { name });
  await api.create('amqp-binding', { source: name, destination: name });
  await api.create('amqp-queue', { name: `${name}-wait`, arguments: { 'x-dead-letter-exchange': name } });
  const worker = await scene.connect(amqp);
  const consumer = await worker.consume(name);
  await api.send(amqp.channelOf(name));
  await take(consumer, 1);
  await worker.close();
  expect(await scene.step()).toEqual([]);
});
