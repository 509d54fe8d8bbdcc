import { ServiceBusClient } from '@azure/service-bus';
import type { ConsumeMessage } from 'amqplib';
import { connectAsync } from 'mqtt';
import { describe, expect, it, onTestFinished } from 'vitest';
import { RESET_PATIENCE_MS } from '../../../src/ops/test-api/reset-parts.ts';
import { startKafkaKit } from '../kafka/kit-rig.ts';
import { PATIENT, startKit, topicArn } from './rig.ts';

const CHOSEN = { strict: { points: ['reset-under-client', 'reset-with-held-messages'] } };
const JOBS = 'amqp.default.jobs';

/** Until the test ends, a reset never gives up on a running consumer, however long the machine stalls. */
function removeDeadlines(): void {
  const usual = { ...RESET_PATIENCE_MS };
  Object.assign(RESET_PATIENCE_MS, { total: Infinity, reader: Infinity, consumer: Infinity });
  onTestFinished(() => void Object.assign(RESET_PATIENCE_MS, usual));
}

describe('a full reset beside a consumer', () => {
  it('warns without strict mode, and a later failure names the reset', async () => {
    const mq = await startKit();
    const channel = await mq.amqp();
    await channel.assertQueue('jobs');
    await channel.consume('jobs', () => undefined);
    expect((await mq.post('reset')).json.warnings).toEqual([expect.stringContaining('reset-under-client')]);
    await expect(mq.waitForMessage({ channel: JOBS, timeoutMs: 0 })).rejects.toThrow(
      `A reset has removed ${JOBS}`,
    );
    expect((await mq.post('reset')).json).toEqual({});
  });

  it.each([
    ['a durable queue', {}],
    ['an exclusive queue', { exclusive: true, durable: false }],
    ['a stream', { arguments: { 'x-queue-type': 'stream' } }],
  ])(
    "keeps what an application with %s has set up, until it stops, and removes a test's own",
    async (_, options) => {
      const mq = await startKit(CHOSEN, { strict: true });
      const channel = await mq.amqp();
      await channel.assertExchange('shop', 'direct', { durable: false });
      await channel.assertQueue('jobs', options);
      await channel.assertQueue('done');
      await channel.bindQueue('jobs', 'shop', 'job');
      await channel.prefetch(1);
      const { consumerTag } = await channel.consume('jobs', (message) => {
        if (message === null) return;
        channel.sendToQueue('done', message.content);
        channel.ack(message);
      });
      for (const body of ['first', 'second', 'third']) {
        await mq.reset();
        await expect(mq.expectNoMessage({ channel: 'amqp.default.own', timeoutMs: 0 })).rejects.toThrow(
          'Nothing is named',
        );
        expect((await mq.sqs.listQueues()).QueueUrls ?? []).toEqual([]);
        await mq.sqs.createQueue({ QueueName: 'other' });
        await channel.assertQueue('own');
        await channel.assertExchange('extra', body === 'first' ? 'fanout' : 'topic');
        await channel.bindQueue('jobs', 'extra', '');
        channel.publish('shop', 'job', Buffer.from(body));
        await mq.waitForMessage({ channel: 'amqp.default.done', body, ...PATIENT });
      }
      await channel.cancel(consumerTag);
      await mq.reset();
      for (const name of [JOBS, 'amqp.default.done', 'amqp.default.shop'])
        await expect(mq.expectNoMessage({ channel: name, timeoutMs: 0 })).rejects.toThrow('Nothing is named');
    },
  );

  it('keeps the binding of a declared queue, but no session of an MQTT client that has left', async () => {
    const mq = await startKit({ ...CHOSEN, connectors: { amqp: { queues: ['jobs'] } } });
    const channel = await mq.amqp();
    await channel.bindQueue('jobs', 'amq.direct', 'job');
    await channel.consume('jobs', () => undefined, { noAck: true });
    const connect = (clientId: string) => connectAsync(mq.env['MQTT_URL']!, { clientId, clean: false });
    const [leaving, staying] = [await connect('leaving'), await connect('staying')];
    onTestFinished(() => staying.endAsync(true));
    await leaving.subscribeAsync('heat', { qos: 1 });
    await mq.reset();
    await leaving.endAsync();
    await mq.reset();
    channel.publish('amq.direct', 'job', Buffer.from('x'));
    await mq.waitForMessage({ channel: JOBS, event: 'delivered', ...PATIENT });
    await staying.publishAsync('heat', 'x', { qos: 1 });
    await expect(mq.expectNoMessage({ channel: 'mqtt.heat', timeoutMs: 0 })).rejects.toThrow(
      'Nothing subscribes',
    );
  });

  it('keeps the subscription that feeds a polled SQS queue, and what later consumers of other protocols need', async () => {
    const mq = await startKit({ ...CHOSEN, connectors: { aws: { queues: ['jobs'], topics: ['news'] } } });
    const TopicArn = topicArn('news');
    await mq.sns.subscribe({
      TopicArn,
      Protocol: 'sqs',
      Endpoint: 'arn:aws:sqs:us-east-1:000000000000:jobs',
    });
    const polled = mq.sqs.receiveMessage({ ...mq.queue('jobs'), WaitTimeSeconds: 20 }).catch(() => undefined);
    await mq.waitForConsumer({ channel: 'sqs.jobs' });
    await mq.reset();

    const [topic] = await mq.gcp().pubsub.createTopic('prices');
    const [subscription] = await topic.createSubscription('billing');
    subscription.on('message', (message) => message.ack()).on('error', () => undefined);
    onTestFinished(() => subscription.close());
    await mq.waitForConsumer({ channel: 'gcp.sub.billing' });
    await mq.reset();

    await fetch(`${mq.env['POLYMQ_API']}/api/v1/resources/servicebus-queue`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: '{"name":"tasks"}',
    });
    const bus = new ServiceBusClient(mq.env['SERVICEBUS_CONNECTION_STRING']!);
    onTestFinished(() => bus.close());
    bus.createReceiver('tasks').subscribe({ processMessage: async () => {}, processError: async () => {} });
    await mq.waitForConsumer({ channel: 'servicebus.tasks' });
    await mq.reset();

    await mq.sns.publish({ TopicArn, Message: 'x' });
    await topic.publishMessage({ data: Buffer.from('x') });
    await bus.createSender('tasks').sendMessages({ body: 'x' });
    await mq.waitForMessage({ channel: 'sqs.jobs' });
    for (const channel of ['gcp.sub.billing', 'servicebus.tasks'])
      await mq.waitForMessage({ channel, event: 'acked', ...PATIENT });
    await polled;
  });

  it('tells a client that keeps polling from a test that has received once', async () => {
    removeDeadlines();
    const mq = await startKit(CHOSEN);
    await mq.sqs.createQueue({ QueueName: 'once' });
    await mq.receive('once');
    await mq.reset();
    await mq.sqs.createQueue({ QueueName: 'jobs' });
    const stop = new AbortController();
    const polling = (async () => {
      while (!stop.signal.aborted) await mq.receive('jobs');
    })().catch((error: unknown) => error);
    await mq.waitForConsumer({ channel: 'sqs.jobs' });
    await mq.reset();
    await mq.reset();
    stop.abort();
    expect(await polling).toBeUndefined();
    expect((await mq.sqs.listQueues()).QueueUrls).toEqual([expect.stringContaining('jobs')]);
  });

  it.each([true, false])(
    'keeps a Kafka topic whose id a client knows only if that is chosen: %s',
    async (isChosen) => {
      const mq = await startKafkaKit({ topics: [] }, isChosen ? CHOSEN : {});
      const wire = await mq.wire();
      const lookUp = async () =>
        (await wire.call('Metadata', 12, { topics: [{ name: 'orders' }], allowAutoTopicCreation: true }))
          .topics[0]!.topicId;
      const before = await lookUp();
      const answer = await fetch(`${mq.env['POLYMQ_API']}/api/v1/test/reset`, { method: 'POST' });
      expect((await answer.text()).includes('UNKNOWN_TOPIC_ID')).toBe(!isChosen);
      expect((await lookUp()) === before).toBe(isChosen);
    },
  );
});

describe('a reset while a consumer holds messages', () => {
  async function startHolding(config: object) {
    const mq = await startKit({ ...config, connectors: { amqp: { queues: ['jobs', 'done'] } } });
    const channel = await mq.amqp();
    const held: ConsumeMessage[] = [];
    await channel.prefetch(2);
    await channel.consume('jobs', (message) => held.push(message!));
    for (const body of 'abcd') channel.sendToQueue('jobs', Buffer.from(body));
    await channel.waitForConfirms();
    await expect.poll(() => held.length).toBe(2);
    return { mq, channel, held };
  }

  it.each([{}, CHOSEN])('warns about those that it never finishes, with %j', async (config) => {
    const { mq } = await startHolding(config);
    expect((await mq.post('reset')).json.warnings).toEqual([
      expect.stringMatching(/jobs.*2.*reset-with-held-messages/),
    ]);
  });

  it('lets it finish them, gives it no more, and removes what it has sent', async () => {
    removeDeadlines();
    const { mq, channel, held } = await startHolding(CHOSEN);
    const reset = mq.post('reset');
    await expect.poll(async () => (await channel.checkQueue('jobs')).messageCount).toBe(0);
    for (const message of held) {
      channel.sendToQueue('done', message.content);
      channel.ack(message);
    }
    await channel.waitForConfirms();
    expect((await reset).json).toEqual({});
    await mq.expectNoMessage({ channel: 'amqp.default.done', timeoutMs: 0 });
    expect(held).toHaveLength(2);
  });

  it('waits for the commit of a running Kafka group', async () => {
    removeDeadlines();
    const mq = await startKafkaKit({}, CHOSEN);
    const [send, billing] = [await mq.producer(), await mq.consumer('billing', { autoCommit: false })];
    await send('job');
    const reset = mq.reset({});
    const fetches = billing.fetches;
    await expect.poll(() => billing.fetches).toBeGreaterThan(fetches + 3);
    await send('result', { value: 'result', partition: 1 });
    await billing.consumer.commitOffsets([
      { topic: 'orders', partition: 0, offset: '2' },
      { topic: 'orders', partition: 1, offset: '1' },
    ]);
    await reset;
    await mq.expectNoMessage({ channel: 'kafka.orders', timeoutMs: 0 });
  });
});
