import { describe, expect, it } from 'vitest';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';
import { runCli } from '../../../support/broker/cli.ts';
import { metricsOf } from '../../../support/broker/server.ts';
import { bodies, take, useScenes } from './scene.ts';

const newScene = useScenes();

it('shows a problem in the command, the topology, the details and the metric, until a reset', async () => {
  const scene = newScene();
  const { api, name, server } = scene;
  const client = await scene.connect(amqp);
  await client.create(name);
  await client.send(name, bodies(3));
  await take(await client.consume(name, { prefetch: 1 }), 1);
  expect(await runCli(server, ['problems', name])).toEqual({
    code: 0,
    out: 'No problems found.\n',
    error: '',
  });
  const [problem] = await scene.steps(4);
  const { resource, connection } = problem!;
  const printed = await runCli(server, ['problems', name]);
  expect(printed).toMatchObject({ code: 4, error: '' });
  expect(printed.out).toContain(`${name}: consumer-stalled\n`);
  expect(printed.out).toContain(connection!.address);
  expect(printed.out).not.toContain('connections close');
  expect(JSON.parse((await runCli(server, ['problems', name, '--json'])).out)).toMatchObject({
    problems: [{ code: 'consumer-stalled', waiting: 2 }],
    isComplete: true,
  });
  expect((await runCli(server, ['topology', name])).out).toMatch(
    /! For .* has held 1 message and acknowledged none/,
  );
  expect(await api.get(resource.kind, resource.id!)).toMatchObject({
    problems: [{ code: 'consumer-stalled' }],
  });
  expect(await metricsOf(server)).toContain('polymq_problems{code="consumer-stalled"} 1\n');
  expect(await metricsOf(server)).toContain(
    `polymq_resource_problems{code="consumer-stalled",queue="${amqp.channelOf(name)}"} 1\n`,
  );
  await api.call('POST', 'test/reset', {});
  expect(await metricsOf(server)).toContain('polymq_problems{code="consumer-stalled"} 0\n');
});

it('lists a stalled consumer before queues without one, and says that the list is cut', async () => {
  const scene = newScene();
  const client = await scene.connect(amqp);
  for (const suffix of ['a', 'b', 'z']) {
    await client.create(scene.name + suffix);
    await client.send(scene.name + suffix, bodies(2));
  }
  await take(await client.consume(`${scene.name}z`, { prefetch: 1 }), 1);
  await scene.steps(4);
  expect(await scene.api.call('GET', `problems?search=${scene.name}&max=2`)).toMatchObject({
    problems: [{ code: 'consumer-stalled' }, { code: 'no-consumer', advice: expect.any(String) }],
    truncated: true,
  });
});

it('does not show the drops from before a reset', async () => {
  const scene = newScene();
  const client = await scene.connect(amqp);
  await client.channel.assertQueue(scene.name, { arguments: { 'x-max-length': 1 } });
  await client.send(scene.name, bodies(2));
  expect((await scene.step())[0]).toMatchObject({
    code: 'messages-dropped',
    advice: expect.stringContaining('If the limit cannot be changed, create a larger queue'),
  });
  await scene.api.call('POST', 'test/reset', { keepResources: true });
  expect(await scene.step()).toEqual([]);
});

describe('a growing backlog says when it will reach', () => {
  // After four steps of 35 s with 10 sent and 1 consumed, 36 messages wait and the oldest is 140 s old.
  it.each([
    [{ 'x-max-length': 200 }, 'length limit will begin to drop messages in about 10 minutes'],
    [{ 'x-max-length': 200, 'x-overflow': 'reject-publish' }, 'length limit will begin to refuse messages'],
    [{ 'x-max-length-bytes': 1200 }, 'size limit will begin to drop messages in about 10 minutes'],
    [{ 'x-message-ttl': 12_600_000 }, 'time to live will begin to drop messages in about 3 hours'],
    [{ 'x-message-ttl': 12_600_000, 'x-dead-letter-exchange': 'amq.direct' }, 'will begin to dead-letter'],
  ])('the limit %j', async (settings, sentence) => {
    const scene = newScene();
    const client = await scene.connect(amqp);
    await client.channel.assertQueue(scene.name, { arguments: settings });
    await client.channel.assertQueue(`${scene.name}-dead`);
    await client.channel.bindQueue(`${scene.name}-dead`, 'amq.direct', scene.name);
    const consumer = await client.consume(scene.name, { prefetch: 0 });
    const seen = await scene.steps(4, async () => {
      await client.send(scene.name, bodies(10));
      await consumer.ack(await take(consumer, 1));
    });
    expect(seen).toMatchObject([
      { code: 'falling-behind', waiting: 36, message: expect.stringContaining(sentence) },
    ]);
  });

  it("a topic's retention", async () => {
    const scene = newScene();
    const client = await scene.connect(kafka);
    await client.create(scene.name, { configs: { 'retention.ms': '12600000' } });
    const consumer = await client.consume(scene.name, { group: scene.name });
    const seen = await scene.steps(4, async () => {
      await client.send(scene.name, bodies(10));
      await consumer.ack(await take(consumer, 1));
    });
    expect(seen).toMatchObject([
      { message: expect.stringContaining('retention will begin to drop messages in about 3 hours') },
    ]);
  });
});
