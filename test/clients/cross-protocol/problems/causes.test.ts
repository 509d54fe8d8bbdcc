// One cause is one problem, which says what was counted, warns before a loss, and ends with its cause.
import { describe, expect, it } from 'vitest';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';
import { native } from '../../../support/uniform-clients/native.ts';
import { pubSub, subscriptionOf } from '../../../support/uniform-clients/pubsub.ts';
import { sns } from '../../../support/uniform-clients/sns.ts';
import { sqs, sqsFifo } from '../../../support/uniform-clients/sqs.ts';
import { runCli } from '../../../support/broker/cli.ts';
import { metricsOf } from '../../../support/broker/server.ts';
import { commit } from '../../kafka/kafka-server.ts';
import { countOf, expectHarmless, PATIENTLY } from './applications.ts';
import { webhook, WITH_TARGETS } from './incidents/delivery-failing.ts';
import { failingOn, finish } from './incidents/incident.ts';
import { bodies, take, useScenes } from './scene.ts';
import { Target } from './targets.ts';

const newScene = useScenes(WITH_TARGETS);
const SAMPLE_MS = 10_001;
const saying = (text: RegExp) => ({ message: expect.stringMatching(text) });

describe('a message that comes back after a delay', () => {
  it('is a loop in AMQP, and a search shows its deliveries', async () => {
    const scene = newScene();
    const client = await scene.connect(amqp);
    const retry = {
      'x-delayed-retry-type': 'all',
      'x-delayed-retry-min': 20_000,
      'x-delayed-retry-max': 20_000,
    };
    await client.channel.assertQueue(scene.name, { arguments: { 'x-queue-type': 'quorum', ...retry } });
    await client.send(scene.name, bodies(1));
    await client.channel.consume(scene.name, (message) => client.channel.nack(message!));
    const queue = { scene, channel: amqp.channelOf(scene.name) };
    const seen = await scene.steps(12, () => expect.poll(() => countOf(queue, 'delayed'), PATIENTLY).toBe(1));
    expect(seen.at(-1)).toMatchObject({
      code: 'redelivery-loop',
      connection: {},
      ...saying(/No other message/),
    });
    await expect.poll(() => countOf(queue, 'delayed'), PATIENTLY).toBe(1);
    const { out } = await runCli(scene.server, ['search', queue.channel, '--state', 'delayed', '--json']);
    expect(JSON.parse(out)).toMatchObject({ deliveryCount: await countOf(queue, 'delivered') });
  });

  it.each([native, sqs])('is a loop in $name, and is blamed only while others succeed', async (protocol) => {
    const scene = newScene();
    const client = await scene.connect(protocol);
    await client.create(scene.name, { leaseMs: 300_000 });
    await client.send(scene.name, bodies(1));
    const consumer = await client.consume(scene.name, { prefetch: 0 });
    const seen = await scene.steps(11, async () => {
      const poison = await take(consumer, 1);
      await client.send(scene.name, bodies(1));
      await finish(consumer, 1);
      await consumer.postpone!(poison, 5_000);
    });
    expect(seen.at(-1)).toMatchObject({
      code: 'redelivery-loop',
      ...saying(/Meanwhile \d+ messages were acknowledged/),
    });
    await finish(consumer, 1);
    expect(await scene.step()).toEqual([]);
  });

  it('blocks its FIFO group, although its lease is renewed', async () => {
    const scene = newScene();
    const client = await scene.connect(sqsFifo);
    await client.create(scene.name);
    await client.send(scene.name, bodies(20, { key: 'ann' }));
    const consumer = await client.consume(scene.name, { prefetch: 0 });
    const work = async () => consumer.postpone!(await take(consumer, 10), 5_000);
    await scene.steps(12, work);
    await work();
    expect(await scene.step()).toMatchObject([{ code: 'group-blocked', groupId: 'ann', waiting: 19 }]);
  });

  it('blocks its ordering key during a back-off', async () => {
    const scene = newScene();
    const client = await scene.connect(pubSub);
    await client.create(scene.name, { isOrdered: true });
    const backoff = { seconds: 30 };
    await client.subscriber.updateSubscription({
      subscription: {
        name: subscriptionOf(scene.name),
        retryPolicy: { minimumBackoff: backoff, maximumBackoff: backoff },
      },
      updateMask: { paths: ['retry_policy'] },
    });
    await client.send(scene.name, bodies(3, { key: 'ann' }));
    const consumer = await client.consume(scene.name, { prefetch: 0 });
    const seen = [];
    for (let i = 0; i < 5; i++) {
      await consumer.release(await take(consumer, 1));
      seen.push(await scene.step(SAMPLE_MS));
      await scene.jump(25_000);
    }
    expect(seen.at(-1)).toMatchObject([{ code: 'group-blocked', groupId: 'ann', waiting: 2 }]);
  });
});

it('names the one consumer that returns everything, while another one succeeds', async () => {
  const scene = newScene();
  const [healthy, broken] = [await scene.connect(amqp), await scene.connect(amqp)];
  await healthy.create(scene.name);
  const getting = await healthy.consume(scene.name, { prefetch: 0 });
  const failing = await broken.consume(scene.name, { prefetch: 0 });
  const seen = await scene.steps(4, async () => {
    await healthy.send(scene.name, bodies(4));
    await failing.release(await take(failing, 4));
    await finish(getting, 4);
  });
  expect(seen).toMatchObject([
    saying(/has returned 16 deliveries and acknowledged none, while other consumers acknowledged 12/),
  ]);
});

it('warns that a delivery limit will drop a message', async () => {
  const scene = newScene();
  const client = await scene.connect(amqp);
  await client.channel.assertQueue(scene.name, {
    arguments: { 'x-queue-type': 'quorum', 'x-delivery-limit': 9 },
  });
  await client.send(scene.name, bodies(1));
  let holder = await scene.connect(amqp);
  const crash = async (): Promise<void> => {
    await holder.close();
    holder = await scene.connect(amqp);
    await take(await holder.consume(scene.name), 1);
  };
  expect((await scene.steps(6, crash)).at(-1)).toMatchObject({
    code: 'redelivery-loop',
    ...saying(/will be dropped at its delivery limit/),
  });
});

it('ends a loop a minute after its last return', async () => {
  const scene = newScene();
  const client = await scene.connect(sqs);
  await client.create(scene.name, { leaseMs: 3_600_000 });
  await client.send(scene.name, bodies(1));
  const { meanwhile } = await failingOn(await client.consume(scene.name, { prefetch: 0 }), 1, 10);
  expect(await scene.steps(4, meanwhile)).toMatchObject([{ code: 'redelivery-loop' }]);
  expect(await scene.step(75_000)).toEqual([]);
});

it('does not count deliveries that a consumer has worked past as waiting for it', async () => {
  const scene = newScene();
  const client = await scene.connect(amqp);
  await client.create(scene.name);
  await client.send(scene.name, bodies(3));
  const consumer = await client.consume(scene.name);
  await consumer.ack((await take(consumer, 3)).slice(2));
  expect(await scene.steps(6)).toEqual([]);
});

describe('a full queue', () => {
  async function open(overflow: string) {
    const scene = newScene();
    const client = await scene.connect(amqp);
    await client.channel.assertQueue(scene.name, {
      arguments: { 'x-max-length': 2, 'x-overflow': overflow },
    });
    await client.send(scene.name, bodies(2));
    const send = async () => (await scene.connect(amqp)).send(scene.name, bodies(2)).catch(() => undefined);
    return { scene, client, send };
  }

  it('that refuses is one problem, which says why and ends when it has room', async () => {
    const { scene, client, send } = await open('reject-publish');
    await scene.steps(4, send);
    await send();
    const problems = await scene.step();
    expect(problems).toMatchObject([
      { code: 'senders-refused', ...saying(/^(?!.*dropped).*refused 10 messages.*no consumer/) },
    ]);
    expectHarmless(problems);
    await finish(await client.consume(scene.name), 2);
    expect(await scene.step(SAMPLE_MS)).toEqual([]);
  });

  it.each([
    ['reject-publish', 0, []],
    ['reject-publish', 1, []],
    ['drop-head', 0, [{ code: 'messages-dropped' }]],
  ])(
    'with %s is not called full when %i messages are left by the next sample',
    async (overflow, left, later) => {
      const { scene, client, send } = await open(overflow);
      await scene.step(SAMPLE_MS);
      await send();
      await finish(await client.consume(scene.name, { prefetch: 0 }), 2 - left);
      const problems = await scene.step(SAMPLE_MS);
      expect(problems).toMatchObject([saying(/(refused|dropped) 2 messages/)]);
      expect(JSON.stringify(problems)).not.toContain('is full');
      expect(await scene.step(SAMPLE_MS)).toMatchObject(later);
    },
  );

  it('by its bytes is a problem until the refused message would fit', async () => {
    const scene = newScene();
    const client = await scene.connect(amqp);
    await client.channel.assertQueue(scene.name, {
      arguments: { 'x-max-length-bytes': 20, 'x-overflow': 'reject-publish' },
    });
    await client.send(scene.name, bodies(3));
    await scene.step(SAMPLE_MS);
    await expect(client.send(scene.name, [{ body: 'x'.repeat(10) }])).rejects.toThrow();
    const consumer = await client.consume(scene.name, { prefetch: 0 });
    expect(await scene.step(SAMPLE_MS)).toMatchObject([{ code: 'senders-refused' }]);
    await finish(consumer, 1);
    expect(await scene.step(SAMPLE_MS)).toMatchObject([{ code: 'senders-refused' }]);
    await finish(consumer, 1);
    expect(await scene.step(SAMPLE_MS)).toEqual([]);
  });

  it('that drops behind a stalled consumer is one problem', async () => {
    const { scene, client, send } = await open('drop-head');
    await take(await client.consume(scene.name, { prefetch: 1 }), 1);
    await scene.steps(4, send);
    expect(await scene.step()).toMatchObject([
      { code: 'consumer-stalled', ...saying(/has held 1 message.* dropped \d+ messages/) },
    ]);
  });
});

it('says when a queue without a consumer will drop its messages', async () => {
  const scene = newScene();
  const client = await scene.connect(amqp);
  await client.channel.assertQueue(scene.name, { arguments: { 'x-message-ttl': 700_000 } });
  await client.send(scene.name, bodies(1));
  expect((await scene.steps(2)).at(-1)).toMatchObject({
    code: 'no-consumer',
    ...saying(/drop messages in about 10 minutes/),
  });
});

it('does not ask for a consumer of a queue in which a message was only set aside', async () => {
  const scene = newScene();
  const client = await scene.connect(sqs);
  const aside = `${scene.name}-aside`;
  for (const name of [scene.name, aside]) await client.create(name);
  await client.send(scene.name, bodies(1));
  const { code } = await runCli(scene.server, [
    'redrive',
    sqs.channelOf(scene.name),
    '--to',
    sqs.channelOf(aside),
    '--all',
  ]);
  expect(code).toBe(0);
  expect(await scene.steps(4)).toEqual([]);
});

it('reports a group that falls behind in all its partitions once', async () => {
  const scene = newScene();
  const client = await scene.connect(kafka);
  await client.create(scene.name, { partitions: 3 });
  const consumer = await client.consume(scene.name, { group: scene.name });
  const taken: Awaited<ReturnType<typeof consumer.take>> = [];
  let step = 0;
  const seen = await scene.steps(4, async () => {
    for (const partition of [0, 1, 2]) await client.send(scene.name, bodies(10, { record: { partition } }));
    taken.push(...(await take(consumer, 30)));
    await consumer.ack(taken.filter(({ position }) => position === step));
    step++;
  });
  expect(seen).toMatchObject([{ code: 'falling-behind', waiting: 108, consumer: 'kafkajs' }]);
});

it('warns of a stopped group whose lag is unknown, and does not show that lag as 0', async () => {
  const scene = newScene();
  const client = await scene.connect(kafka);
  await client.create(scene.name, { partitions: 3 });
  for (const partition of [0, 1, 2]) await client.send(scene.name, bodies(80, { record: { partition } }));
  const wire = await scene.kafkaWire('worker');
  const listed = async () =>
    (await runCli(scene.server, ['resources', 'list', scene.name, '--kind', 'kafka-group'])).out;
  await commit(wire, scene.name, scene.name, [80]);
  expect(await listed()).toMatch(/ unknown\n/);
  expect(await scene.step(70_000)).toMatchObject([
    { code: 'no-consumer', ...saying(/no members.* lag is unknown in 2 partitions/) },
  ]);
  await commit(wire, scene.name, scene.name, [80, 70]);
  expect(await listed()).toMatch(/ at least 10\n/);
  expect(await scene.step(70_000)).toMatchObject([saying(/at least 10 messages behind/)]);
  await commit(wire, scene.name, scene.name, [80, 80, 80]);
  expect(await scene.step(70_000)).toEqual([]);
});

describe('an SNS webhook', () => {
  it('that fails is one problem from before the first loss until it works', async () => {
    const scene = newScene();
    const incident = await webhook(scene);
    await incident.meanwhile!();
    await incident.meanwhile!();
    expect(await scene.step(SAMPLE_MS)).toMatchObject([
      {
        ...saying(/dropped when its retries end, the first in about \d+ seconds/),
        advice: expect.stringContaining('dead-letter queue'),
      },
    ]);
    await scene.steps(5, incident.meanwhile);
    expect(await scene.problems()).toMatchObject([
      { code: 'delivery-failing', ...saying(/So far, \d+ messages? (was|were) dropped/) },
    ]);
  });

  it('that is not confirmed says so on its topic and on its own page', async () => {
    const scene = newScene();
    const client = await scene.connect(sns);
    const { TopicArn } = await client.sns.createTopic({ Name: scene.name });
    const target = new Target(`unconfirmed/${scene.name}`);
    await client.sns.subscribe({ TopicArn, Protocol: 'http', Endpoint: target.url });
    const [problem, ...others] = await scene.problems();
    expect([problem, others]).toMatchObject([{ code: 'unconfirmed' }, []]);
    const { kind, id } = problem!.related!;
    expect((await runCli(scene.server, ['resources', 'get', kind, id])).out).toContain('has not confirmed');
    await client.sns.confirmSubscription({ TopicArn, Token: await target.confirmationToken() });
    expect(await scene.problems()).toEqual([]);
  });

  it.each([503, 404])(
    'that answers its confirmation with %i is unconfirmed, and loses no message',
    async (status) => {
      const scene = newScene();
      const client = await scene.connect(sns);
      const { TopicArn } = await client.sns.createTopic({ Name: scene.name });
      const target = new Target(`unconfirmed/${scene.name}`);
      target.confirmationStatus = status;
      await client.sns.subscribe({ TopicArn, Protocol: 'http', Endpoint: target.url });
      const Token = await target.confirmationToken();
      const failed = {
        code: 'unconfirmed',
        ...saying(new RegExp(`request to confirm it has failed: .*${status}`)),
      };
      await expect.poll(() => scene.step(SAMPLE_MS), PATIENTLY).toMatchObject([failed]);
      const seen = await scene.steps(8);
      expect(seen).toMatchObject(Array(8).fill(failed));
      expect(JSON.stringify(seen)).not.toContain('Cannot POST');
      expect(await metricsOf(scene.server)).not.toMatch(
        new RegExp(`resource_problems.*(handshakes|${scene.name})`),
      );
      await client.sns.confirmSubscription({ TopicArn, Token });
      expect([...(await scene.problems()), ...(await scene.step())]).toEqual([]);
    },
  );
});
