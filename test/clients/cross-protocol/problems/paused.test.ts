// A pause is one problem. Its time does not count against the consumers, and it announces the messages that it will cost.
import { expect, it } from 'vitest';
import type { Json } from '../../../../src/ops/api/responses/json.ts';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import { sqs } from '../../../support/uniform-clients/sqs.ts';
import { finish } from './incidents/incident.ts';
import { bodies, take, useScenes, type Scene } from './scene.ts';

const newScene = useScenes();

function act(scene: Scene, action: string, kind: string, id: string) {
  return scene.api.call('POST', `resources/${kind}/${encodeURIComponent(id)}/${action}`);
}

it('takes the place of a stalled consumer, who gets the full time again afterwards', async () => {
  const scene = newScene();
  const client = await scene.connect(amqp);
  await client.create(scene.name);
  await client.send(scene.name, bodies(5));
  const consumer = await client.consume(scene.name, { prefetch: 1 });
  const held = await take(consumer, 1);
  expect((await scene.steps(6)).at(-1)).toMatchObject({ code: 'consumer-stalled' });

  await act(scene, 'pause', 'amqp-queue', `%2F/${scene.name}`);
  await consumer.ack(held);
  const seen = await scene.steps(12, () => client.send(scene.name, bodies(20)));
  expect(new Set(seen.map(({ code }) => code))).toEqual(new Set(['paused']));
  expect(seen.at(-1)?.message).toBe(
    'Its deliveries have been paused for 7 minutes, with 244 messages waiting.',
  );

  await act(scene, 'resume', 'amqp-queue', `%2F/${scene.name}`);
  expect(await scene.steps(3, () => finish(consumer, 1))).toEqual([]);
});

it('says when its messages will expire, and then that they have', async () => {
  const scene = newScene();
  const client = await scene.connect(sqs);
  await scene.api.create('sqs-queue', { name: scene.name, attributes: { MessageRetentionPeriod: 600 } });
  await client.send(scene.name, bodies(3));
  await act(scene, 'pause', 'sqs-queue', scene.name);
  expect(await scene.step(120_000)).toMatchObject([
    {
      code: 'paused',
      message: expect.stringContaining('the retention will begin to drop messages in about 8 minutes'),
    },
  ]);
  await scene.jump(470_000);
  await scene.step(20_000);
  expect(await scene.step()).toMatchObject([
    {
      code: 'messages-dropped',
      message: expect.stringMatching(/dropped 3 messages .* paused for 10 minutes/),
      advice: expect.stringContaining('polymq resume'),
    },
  ]);
});

it('marks the arrow that leaves a paused subscription on the map, and not the one that fills it', async () => {
  const scene = newScene();
  const topic = await scene.api.create('pubsub-topic', { project: 'shop', name: scene.name });
  const { id } = await scene.api.create('pubsub-subscription', {
    project: 'shop',
    name: scene.name,
    topic: topic.id,
    pushConfig: { pushEndpoint: `http://127.0.0.1:${scene.port('api')}/unused` },
  });
  await act(scene, 'pause', 'pubsub-subscription', id);
  const { edges } = await scene.api.call<Json<'Topology'>>('GET', `topology?search=${scene.name}`);
  expect(Object.fromEntries(edges.map(({ relation, inactive }) => [relation, inactive]))).toEqual({
    subscription: undefined,
    push: 'paused',
  });
});

it.each([
  ['amqp-queue', 60_000, { arguments: { 'x-expires': 60_000 } }],
  ['servicebus-queue', 300_000, { autoDeleteOnIdle: 'PT5M' }],
  [
    'pubsub-subscription',
    86_400_000,
    {
      project: 'shop',
      topic: 'projects/shop/topics/idle',
      expirationPolicy: { ttl: '86400s' },
      messageRetentionDuration: '600s',
    },
  ],
])(
  'keeps a %s that expires when it is unused, until that time has passed after the pause',
  async (kind, idleMs, fields) => {
    const scene = newScene();
    await scene.api.create('pubsub-topic', { name: 'projects/shop/topics/idle' }).catch(() => undefined);
    const { id } = await scene.api.create(kind, { name: scene.name, ...fields });
    const exists = () =>
      scene.api.get(kind, id).then(
        () => true,
        () => false,
      );
    await act(scene, 'pause', kind, id);
    for (const part of [1.2, 0.9]) await scene.jump(part * idleMs);
    await act(scene, 'resume', kind, id);
    await scene.jump(0.6 * idleMs);
    expect(await exists()).toBe(true);
    await scene.jump(idleMs);
    await expect.poll(exists, { timeout: 30_000 }).toBe(false);
  },
);

it('keeps an auto-delete queue whose last consumer is stopped', async () => {
  const scene = newScene();
  const { channel } = await scene.connect(amqp);
  await channel.assertQueue(scene.name, { autoDelete: true });
  const { consumerTag } = await channel.consume(scene.name, () => undefined);
  await act(scene, 'pause', 'amqp-queue', `%2F/${scene.name}`);
  await channel.cancel(consumerTag);
  expect(await channel.checkQueue(scene.name)).toMatchObject({ consumerCount: 0 });
});

it.each(['classic', 'stream'])('marks the route that leaves a paused %s queue on the map', async (type) => {
  const scene = newScene();
  const { api, name } = scene;
  const { id } = await api.create('amqp-queue', { name, arguments: { 'x-queue-type': type } });
  await api.create('native-queue', { name: `${name}-to` });
  const route = await api.create('route', { from: amqp.channelOf(name), to: `${name}-to` });
  const edges = async () => (await api.call<Json<'Topology'>>('GET', `topology?search=${name}`)).edges;
  await act(scene, 'pause', 'amqp-queue', id);
  expect(await edges()).toMatchObject([{ relation: 'route', inactive: 'paused' }]);
  expect(await api.get('route', route.id)).toMatchObject({
    problems: [{ code: 'paused', message: expect.stringMatching(/^Its source, .* has been paused/) }],
  });
  await act(scene, 'resume', 'amqp-queue', id);
  expect((await edges()).map(({ inactive }) => inactive)).toEqual([undefined]);
});
