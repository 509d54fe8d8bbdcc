import { describe, expect, it, onTestFinished } from 'vitest';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';
import { fetchFrom } from '../kafka/kafka-server.ts';
import { ORDERS, startKafkaKit } from '../kafka/kit-rig.ts';
import { DAY, MINUTE, PATIENT, startKit, topicArn } from './rig.ts';

const CHOSEN = { strict: { points: ['idle-with-unread-log'] } };
const QUEUE = { connectors: { aws: { queues: ['jobs'] } } };
const STREAM = {
  connectors: { amqp: { queues: [{ name: 'audit', arguments: { 'x-queue-type': 'stream' } }] } },
};

it('refuses a fault that would never apply, without strict mode', async () => {
  const fault = { channel: 'amqp.default.audit', kind: 'slow', operation: 'receive', delayMs: 1 };
  const mq = await startKit(STREAM);
  await expect(mq.addFault(fault)).rejects.toThrow('pushed to consumers');
  await expect(mq.addFault({ ...fault, operation: 'ack' })).rejects.toThrow('never applies');
});

describe('waitUntilIdle', () => {
  it('waits until every record of a named topic has been read or is gone', async () => {
    const mq = await startKafkaKit({}, CHOSEN);
    const send = await mq.producer();
    const idle = () => mq.waitUntilIdle({ channel: ORDERS, timeoutMs: 0 });
    await send('a', 'a', { value: 'b', partition: 1 });
    await mq.waitUntilIdle(PATIENT);
    await expect(idle()).rejects.toThrow('nobody has read 3');
    await fetchFrom(await mq.wire(), 'orders', 0);
    await expect(idle()).rejects.toThrow('nobody has read 1');
    await mq.advance({ advanceMs: 8 * DAY });
    await mq.waitUntilIdle({ channel: ORDERS, ...PATIENT });
    await send('c');
    await Promise.all([mq.waitUntilIdle({ channel: ORDERS, ...PATIENT }), mq.consumer('billing')]);
  });

  it('only warns without strict mode, also about a stream behind an exchange', async () => {
    const mq = await startKit(STREAM);
    const channel = await mq.amqp();
    await channel.bindQueue('audit', 'amq.fanout', '');
    channel.publish('amq.fanout', '', Buffer.from('x'));
    await channel.waitForConfirms();
    const idle = async () => (await mq.post('idle', '{"channel":"amqp.default.amq.fanout"}')).json;
    expect((await idle()).warnings).toEqual([expect.stringContaining('idle-with-unread-log')]);
    await channel.prefetch(1);
    await channel.consume('audit', (message) => channel.ack(message!), {
      arguments: { 'x-stream-offset': 'first' },
    });
    expect(await idle()).toEqual({});
  });

  it('counts the unread events of an Events Store channel until a reset', async () => {
    const mq = await startKit(CHOSEN);
    const client = new NativeClient(`127.0.0.1:${mq.ports['native-grpc']}`);
    onTestFinished(() => client.close());
    await client.sendEvent({ Channel: 'audit', Body: Buffer.from('x'), Store: true });
    await expect(mq.waitUntilIdle({ channel: 'audit', timeoutMs: 0 })).rejects.toThrow('nobody has read 1');
    await mq.reset({ keepResources: true });
    await mq.waitUntilIdle({ channel: 'audit', ...PATIENT });
  });

  it.each([
    ['reorder', []],
    ['delay', ['idle-with-delay-fault']],
  ])('waits for a message that a %s fault holds back, even after its removal', async (kind, points) => {
    const mq = await startKit({ ...QUEUE, strict: { points } });
    await mq.addFault({ channel: 'sqs.jobs', kind, delayMs: DAY });
    await mq.send('jobs', 'x');
    mq.clearFaults();
    for (const query of [{}, { channel: 'sqs.jobs' }])
      await expect(mq.waitUntilIdle({ ...query, timeoutMs: 0 })).rejects.toThrow(`sqs.jobs: a ${kind} fault`);
    await mq.sqs.purgeQueue(mq.queue('jobs'));
    await mq.waitUntilIdle(PATIENT);
  });

  it('only warns without strict mode about a delay fault', async () => {
    const mq = await startKit(QUEUE);
    await mq.addFault({ channel: 'sqs.jobs', kind: 'delay', delayMs: DAY });
    await mq.send('jobs', 'x');
    await mq.waitUntilIdle(PATIENT);
    expect(mq.warnings).toEqual([expect.stringContaining('idle-with-delay-fault')]);
  });

  it('counts a message that takes the same way as an earlier dead letter', async () => {
    const RedrivePolicy = { deadLetterTargetArn: 'arn:aws:sqs:us-east-1:000000000000:jobs' };
    const subscriptions = [{ queue: 'jobs', attributes: { RawMessageDelivery: true, RedrivePolicy } }];
    const queues = ['dead', { name: 'jobs', deadLetter: { queue: 'dead', maxReceiveCount: 1 } }];
    const mq = await startKit({ connectors: { aws: { queues, topics: [{ name: 'news', subscriptions }] } } });
    const idle = (name: string) => mq.waitUntilIdle({ channel: `sqs.${name}`, timeoutMs: 0 });
    const tooMany = Array.from({ length: 11 }, (_, i) => [`a${i}`, { DataType: 'String', StringValue: 'v' }]);
    const publish = (MessageAttributes = {}) =>
      mq.sns.publish({ TopicArn: topicArn('news'), Message: 'x', MessageAttributes });
    await publish(Object.fromEntries(tooMany));
    await mq.waitUntilIdle(PATIENT);
    await publish();
    await expect(idle('jobs')).rejects.toThrow('2 ready');

    await mq.receive('jobs');
    await mq.advance(MINUTE);
    await mq.receive('jobs');
    await mq.waitForMessage({ channel: 'sqs.dead', count: 2, ...PATIENT });
    await mq.waitUntilIdle(PATIENT);
    await mq.post('../resources/route', '{"from":"sqs.jobs","to":"sqs.dead"}');
    await mq.send('jobs', 'routed');
    await mq.waitForMessage({ channel: 'sqs.dead', body: 'routed', ...PATIENT });
    await expect(idle('dead')).rejects.toThrow('3 ready');
  });

  it('counts a command until it is answered', async () => {
    const mq = await startKit();
    const client = new NativeClient(`127.0.0.1:${mq.ports['native-grpc']}`);
    onTestFinished(() => client.close());
    const server = client.serve({ Channel: 'print', SubscribeTypeData: 3 });
    onTestFinished(() => server.cancel());
    await mq.waitForConsumer({ channel: 'print' });
    const answer = client.ask({
      Channel: 'print',
      RequestTypeData: 1,
      Body: Buffer.from('x'),
      Timeout: 60_000,
    });
    await expect.poll(() => server.events).toHaveLength(1);
    await expect(mq.waitUntilIdle({ timeoutMs: 0 })).rejects.toThrow('print: 0 ready, 1 in flight');
    await client.respond(server.events[0]!);
    await answer;
    await mq.waitUntilIdle(PATIENT);
  });

  it("outlasts Kafka's auto-commit interval by default", async () => {
    const mq = await startKafkaKit();
    const [send, billing] = [
      await mq.producer(),
      await mq.consumer('billing', { autoCommit: false, maxWaitTimeInMs: 500 }),
    ];
    await send('a');
    const commitLate = async () => {
      await mq.expectNoMessage({ channel: ORDERS, event: 'acked', timeoutMs: 5000 });
      await billing.consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '1' }]);
    };
    await expect(Promise.all([mq.waitUntilIdle({}), commitLate()])).resolves.toHaveLength(2);
  });
});
