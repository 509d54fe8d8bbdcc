// A queue's counts of sent, delivered, acknowledged and returned messages, as its page and the metrics show them.
import { expect, it } from 'vitest';
import { runCli } from '../../../support/broker/cli.ts';
import { metricsOf } from '../../../support/broker/server.ts';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import { amqp10 } from '../../../support/uniform-clients/amqp10.ts';
import { native } from '../../../support/uniform-clients/native.ts';
import { pubSub } from '../../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../../support/uniform-clients/service-bus.ts';
import { sqs } from '../../../support/uniform-clients/sqs.ts';
import { stomp } from '../../../support/uniform-clients/stomp.ts';
import { bodies, LEASE_MS, take, useScenes, type Scene } from './scene.ts';

const newScene = useScenes();

async function countsOf(scene: Scene, queue: string): Promise<Record<string, number>> {
  const series = (await metricsOf(scene.server)).matchAll(
    /^polymq_queue_message_events_total\{queue="(.*)",event="(\w+)"\} (\d+)$/gm,
  );
  return Object.fromEntries(
    series.filter(([, name]) => name === queue).map(([, , event, value]) => [event!, Number(value)]),
  );
}

it.each([native, sqs, pubSub, serviceBus, amqp, amqp10, stomp])(
  'counts a nack of $name',
  async (protocol) => {
    const scene = newScene();
    const client = await scene.connect(protocol);
    await client.create(scene.name);
    await client.send(scene.name, bodies(2));
    const consumer = await client.consume(scene.name);
    const held = await take(consumer, 2);
    await consumer.ack(held.slice(0, 1));
    await consumer.release(held.slice(1));
    await take(consumer, 1);
    const counts = { sent: 2, delivered: 3, acknowledged: 1, returned: 1 };
    expect(await countsOf(scene, protocol.channelOf(scene.name))).toEqual(counts);
  },
);

it('counts the end of a lease as a return, and its extension as none', async () => {
  const scene = newScene();
  const client = await scene.connect(sqs);
  await client.create(scene.name, { leaseMs: LEASE_MS });
  await client.send(scene.name, bodies(1));
  const consumer = await client.consume(scene.name, { prefetch: 0 });
  await consumer.postpone!(await take(consumer, 1), 5_000);
  expect(await scene.api.get('sqs-queue', scene.name)).toMatchObject({
    stats: { delivered: 1, returned: 0 },
  });
  await scene.jump(6_000);
  const { out } = await runCli(scene.server, ['resources', 'get', 'sqs-queue', scene.name]);
  expect(out).toMatch(/sent: 1\n {2}delivered: 1\n {2}acknowledged: 0\n {2}returned: 1\n/);
});

it('counts what a closed connection held as returned', async () => {
  const scene = newScene();
  const client = await scene.connect(amqp);
  await client.create(scene.name);
  await client.send(scene.name, bodies(3));
  await take(await client.consume(scene.name), 3);
  client.cut();
  await expect.poll(() => countsOf(scene, amqp.channelOf(scene.name))).toMatchObject({ returned: 3 });
});

it('counts the drops of a queue by reason', async () => {
  const scene = newScene();
  const client = await scene.connect(amqp);
  await client.channel.assertQueue(scene.name, { arguments: { 'x-max-length': 1 } });
  await client.send(scene.name, bodies(3));
  expect(await metricsOf(scene.server)).toContain(
    `polymq_queue_dropped_total{queue="${amqp.channelOf(scene.name)}",reason="overflow"} 2\n`,
  );
});
