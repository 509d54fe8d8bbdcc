import { ReceiveMessageCommand, SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import type { ConsumeMessage } from 'amqplib';
import { EventsClient, EventsStoreClient, EventStoreType } from 'kubemq-js';
import { describe, expect, it, onTestFinished } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';
import { Downstream } from '../../support/protocol-helpers/native-shapes.ts';
import { collect, eventually, subscriptionName, topicName } from '../gcp/clients.ts';
import { amqpLine, bodies, nativeLine, pubSubLine, sqsLine, useRig, type Line } from './drivers.ts';

const rig = useRig();

const queueName = (line: Line): string => line.queue.slice('amqp.default.'.length);
const waitsOn = (line: Line): Promise<void> =>
  eventually(() => rig().stats(line.queue).waiters + rig().stats(line.queue).consumers > 0);
const emptied = (line: Line): Promise<void> => eventually(() => rig().stats(line.queue).held === 0);

describe('clients that retry', () => {
  it.each([
    ['error', ['a']],
    ['disconnect', ['a']],
    ['lose-response', ['a', 'a']],
  ] as const)('recover from %s', async (kind, stored) => {
    const [queue, topic] = [await sqsLine(rig()), await pubSubLine(rig())];
    for (const { entry } of [queue, topic]) await rig().add({ channel: entry, kind, count: 1 });
    const sqs = new SQSClient(rig().awsOptions);
    const { $metadata } = await sqs.send(new SendMessageCommand({ QueueUrl: queue.url, MessageBody: 'a' }));
    sqs.destroy();
    expect($metadata.attempts).toBe(2);
    await rig().gcp.publisher.publish({ topic: topicName(topic.id), messages: [{ data: Buffer.from('a') }] });
    expect([await bodies(queue), await bodies(topic)]).toEqual([stored, stored]);
  });
});

describe('a lost response to an SQS FIFO receive', () => {
  it('is repeated for the same ReceiveRequestAttemptId', async () => {
    const line = await sqsLine(rig(), { FifoQueue: 'true' });
    await line.send('a');
    await rig().add({ channel: line.queue, kind: 'lose-response', count: 1 });
    const receive = () =>
      rig().sqs.send(new ReceiveMessageCommand({ QueueUrl: line.url, ReceiveRequestAttemptId: 'one' }));
    await expect(receive()).rejects.toThrow(/socket hang up|ECONNRESET/);
    expect((await receive()).Messages).toMatchObject([{ Body: 'a' }]);
  });
});

describe('disconnect ends a waiting', () => {
  it('SQS long poll', async () => {
    const line = await sqsLine(rig());
    const poll = rig()
      .sqs.send(new ReceiveMessageCommand({ QueueUrl: line.url, WaitTimeSeconds: 20 }))
      .catch(String);
    await waitsOn(line);
    expect(await rig().add({ channel: line.queue, kind: 'disconnect', operation: 'send' })).toMatchObject({
      applied: 0,
    });
    expect(await rig().add({ channel: line.queue, kind: 'disconnect', count: 1 })).toMatchObject({
      applied: 1,
    });
    expect(await poll).toMatch(/socket hang up|ECONNRESET/);
    expect(rig().faultEvents()).toMatchObject([{ resource: line.queue, messageId: '' }]);
  });

  it('StreamingPull', async () => {
    const line = await pubSubLine(rig());
    const stream = rig().gcp.subscriber.streamingPull();
    const ended = new Promise((resolve) => stream.on('error', resolve).on('data', () => undefined));
    stream.write({ subscription: subscriptionName(line.id), streamAckDeadlineSeconds: 60 });
    await waitsOn(line);
    await rig().add({ channel: line.queue, kind: 'disconnect', count: 1 });
    expect(await ended).toMatchObject({ code: 14 });
    expect(rig().stats(line.queue).consumers).toBe(0);
  });

  it('AMQP consumer, whose messages go back to the queue', async () => {
    const line = await amqpLine(rig());
    await line.send('a');
    const { channel, closed } = await rig().amqp();
    await new Promise((resolve) => void channel.consume(queueName(line), resolve));
    await rig().add({ channel: line.queue, kind: 'disconnect', count: 1 });
    expect(await closed).toMatchObject({ code: 320 });
    expect(await bodies(line)).toEqual(['a']);
  });

  it('native pull', async () => {
    const line = await nativeLine(rig());
    const pull = rig()
      .kubemq.pull({ channel: line.queue, maxNumberOfMessages: 1, waitTimeoutSeconds: 60 })
      .catch(String);
    await waitsOn(line);
    await rig().add({ channel: line.queue, kind: 'disconnect', count: 1 });
    expect(await pull).toMatch(/UNAVAILABLE: injected disconnect/);
  });

  it('native subscriber of events and of an Events Store channel', async () => {
    const [live, store] = [new EventsClient(rig().kubemqOptions), new EventsStoreClient(rig().kubemqOptions)];
    const channel = channelName(rig().name());
    const { broker } = rig().running;
    const listening = (): number =>
      broker.live.stats().subscribers + (broker.logStats(channel)?.subscriptions ?? 0);
    const errors: string[] = [];
    const note = (error: Error | null): void => void errors.push(String(error));
    await live.subscribe({ channel }, note);
    await store.subscribe({ channel, clientId: 'test', requestType: EventStoreType.StartNewOnly }, note);
    await eventually(() => listening() === 2);
    await rig().add({ channel, kind: 'disconnect', count: 2 });
    await eventually(() => listening() === 0 && errors.length >= 2);
    expect(errors[0]).toMatch(/injected disconnect/);
    await rig().add({ channel, kind: 'error', count: 2 });
    await expect(live.send({ channel, body: Buffer.from('a') })).rejects.toThrow(/injected error/);
    await expect(store.send({ channel, body: Buffer.from('a') })).rejects.toThrow(/injected error/);
    expect(broker.logStats(channel)?.events).toBe(0);
    live.close();
    store.close();
  });
});

describe('push consumers', () => {
  it.each([false, true])('get a duplicate over AMQP, marked as redelivered (noAck: %s)', async (noAck) => {
    const line = await amqpLine(rig());
    const { channel } = await rig().amqp();
    const got: ConsumeMessage[] = [];
    const take = (message: ConsumeMessage | null): void => {
      got.push(message!);
      if (!noAck) channel.ack(message!);
    };
    await channel.prefetch(1);
    await channel.consume(queueName(line), take, { noAck });
    await rig().add({ channel: line.queue, kind: 'duplicate' });
    await line.send('a');
    await emptied(line);
    await channel.checkQueue(queueName(line));
    expect(got.map(({ fields }) => fields.redelivered)).toEqual([false, true]);
  });

  it("get a duplicate with Google's streaming client", async () => {
    const line = await pubSubLine(rig());
    await rig().add({ channel: line.entry, kind: 'duplicate', count: 1 });
    const subscription = rig().gcp.pubsub.subscription(line.id);
    const got = collect(subscription, 2);
    await line.send('a');
    const [first, second] = await got;
    expect(second?.id).toBe(first?.id);
    await emptied(line);
    await subscription.close();
  });
});

describe('AMQP publishers', () => {
  it('get a nack for the refused publish only', async () => {
    const line = await amqpLine(rig());
    const { channel } = await rig().amqp();
    await rig().add({ channel: line.queue, kind: 'error', probability: 0.5, seed: 1 });
    const texts = Array.from({ length: 20 }, (_, i) => String(i));
    const publish = (text: string): Promise<string[]> =>
      new Promise((resolve) =>
        channel.sendToQueue(queueName(line), Buffer.from(text), {}, (error) => resolve(error ? [] : [text])),
      );
    const confirmed = (await Promise.all(texts.map(publish))).flat();
    await rig().clear();
    expect(confirmed.length).toBeGreaterThan(0);
    expect(confirmed.length).toBeLessThan(texts.length);
    expect(await bodies(line)).toEqual(confirmed);
  });

  it.each([
    ['error', 506, []],
    ['lose-response', 320, ['a']],
  ] as const)('without confirms learn of %s when the connection closes', async (kind, code, stored) => {
    const line = await amqpLine(rig());
    const { connection, closed } = await rig().amqp();
    const channel = await connection.createChannel();
    await rig().add({ channel: line.queue, kind, count: 1 });
    channel.sendToQueue(queueName(line), Buffer.from('a'));
    expect(await closed).toMatchObject({ code });
    expect(await bodies(line)).toEqual(stored);
    const enqueued = rig().events.filter(({ event }) => event === 'enqueued');
    expect(
      rig()
        .faultEvents()
        .map(({ messageId }) => messageId),
    ).toEqual([enqueued[0]?.messageId ?? '']);
  });
});

describe('native queue streams', () => {
  const client = (): NativeClient => {
    const made = new NativeClient(rig().kubemqOptions.address);
    onTestFinished(() => made.close());
    return made;
  };

  it.each([
    ['error', ['a']],
    ['disconnect', ['a']],
    ['lose-response', []],
  ] as const)('end when %s applies to an acknowledgement', async (kind, again) => {
    const line = await nativeLine(rig());
    await line.send('a');
    await rig().add({ channel: line.queue, kind, operation: 'ack', count: 1 });
    const stream = client().downstream();
    const { TransactionId } = await stream.get(line.queue);
    await expect(stream.settle(Downstream.ackAll, TransactionId)).rejects.toThrow('stream ended: 14');
    expect(await bodies(line)).toEqual(again);
  });

  it('requeue the messages of a lost response, and accept the acknowledgement of a duplicate', async () => {
    const line = await nativeLine(rig());
    await rig().add({ channel: line.queue, kind: 'lose-response', count: 2 });
    const Messages = [{ ClientID: 'test', Channel: line.queue, Body: Buffer.from('a') }];
    await expect(client().upstream().request({ Messages })).rejects.toThrow('stream ended: 14');
    await expect(client().downstream().get(line.queue)).rejects.toThrow('stream ended: 14');
    await rig().add({ channel: line.queue, kind: 'duplicate' });
    const stream = client().downstream();
    for (const { TransactionId } of [await stream.get(line.queue), await stream.get(line.queue)])
      expect(await stream.settle(Downstream.ackAll, TransactionId)).toMatchObject({ IsError: false });
    expect(rig().stats(line.queue)).toMatchObject({ held: 0, delivered: 3 });
  });
});
