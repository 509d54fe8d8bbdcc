import type { Message } from '@google-cloud/pubsub';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { TEST_API_LIMITS } from '../../../src/ops/test-api/requests.ts';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';
import { subscriptionName, topicName } from '../gcp/clients.ts';
import { DAY, MINUTE, PATIENT, startEndpoint, startKit, storeOf, topicArn } from './rig.ts';

const eventually = (check: () => void) => vi.waitFor(check, { timeout: PATIENT.timeoutMs, interval: 5 });
const data = Buffer.from('x');

describe('the test clock', () => {
  it('ends SQS delays, visibility timeouts, deduplication windows and retention', async () => {
    const queues = [{ name: 'q', attributes: { VisibilityTimeout: 3600 } }, 'f.fifo'];
    const mq = await startKit({ connectors: { aws: { queues } } });
    const fifo = { MessageGroupId: 'g', MessageDeduplicationId: 'same' };
    await mq.send('q', 'late', { DelaySeconds: 900 });
    await mq.send('f.fifo', 'first', fifo);
    await mq.advance(10 * MINUTE);
    expect(await mq.receive('q')).toEqual([]);
    await mq.send('f.fifo', 'second', fifo);
    expect(await mq.receive('f.fifo')).toEqual(['first', 'second']);
    await mq.advance(5 * MINUTE);
    expect(await mq.receive('q')).toEqual(['late']);
    await mq.advance(60 * MINUTE);
    expect(await mq.receive('q')).toEqual(['late']);
    await mq.advance(5 * DAY);
    expect(await mq.receive('q')).toEqual([]);
  });

  it('gives a waiting long poll what falls due, with a lease that outlasts the jump', async () => {
    const queues = [{ name: 'q', attributes: { VisibilityTimeout: 3600 } }];
    const mq = await startKit({ connectors: { aws: { queues } } });
    await mq.send('q', 'late', { DelaySeconds: 900 });
    const poll = mq.sqs.receiveMessage({ ...mq.queue('q'), WaitTimeSeconds: 20 });
    await vi.waitFor(async () => {
      const stats = await fetch(`${mq.env['POLYMQ_API']}/metrics`);
      expect(await stats.text()).toMatch(/waiting_receives\S* 1$/m);
    }, PATIENT.timeoutMs);
    await mq.advance(DAY);
    expect((await poll).Messages?.[0]?.Body).toBe('late');
    expect(await mq.receive('q')).toEqual([]);
  });

  it.each(['memory', 'disk'])(
    'follows a chain of AMQP TTLs to the millisecond, on a %s store',
    async (engine) => {
      const hop = (name: string, to: string) => ({
        name,
        arguments: {
          'x-message-ttl': 15 * MINUTE,
          'x-dead-letter-exchange': '',
          'x-dead-letter-routing-key': to,
        },
      });
      const queues = [hop('a', 'b'), hop('b', 'c'), hop('c', 'end'), 'end'];
      const mq = await startKit({ store: storeOf(engine), connectors: { amqp: { queues } } });
      const channel = await mq.amqp();
      channel.sendToQueue('a', data, { persistent: true });
      await channel.waitForConfirms();
      await mq.advance(45 * MINUTE);
      expect((await channel.checkQueue('end')).messageCount).toBe(1);
    },
  );

  it('expires an unused AMQP queue, but not one with a consumer', async () => {
    const mq = await startKit();
    const channel = await mq.amqp();
    await channel.assertQueue('unused', { expires: DAY });
    await channel.assertQueue('used', { expires: DAY });
    await channel.consume('used', () => undefined);
    await mq.advance(300 * DAY);
    const listed = await fetch(`http://127.0.0.1:${mq.ports['api']}/api/v1/queues`);
    expect(await listed.json()).toMatchObject({ queues: [{ channel: 'amqp.default.used' }] });
  });

  it('runs all retries of an SNS webhook in one jump, up to the dead-letter queue', async () => {
    const endpoint = await startEndpoint(500);
    const RedrivePolicy = { deadLetterTargetArn: 'arn:aws:sqs:us-east-1:000000000000:dead' };
    const topics = [{ name: 't', subscriptions: [{ url: endpoint.url, attributes: { RedrivePolicy } }] }];
    const mq = await startKit({ connectors: { aws: { queues: ['dead'], topics } } });
    await eventually(() => expect(endpoint.confirmed).toBe(1));
    await mq.sns.publish({ TopicArn: topicArn('t'), Message: 'x' });
    await mq.advance(10 * MINUTE);
    expect(endpoint.posts).toHaveLength(4);
    expect(await mq.receive('dead')).toHaveLength(1);
  });

  it('runs the retries of a Pub/Sub push in one jump, with tokens that are valid in real time', async () => {
    const endpoint = await startEndpoint(500);
    const push = {
      name: 'push',
      topic: 'topic',
      ackDeadlineSeconds: 600,
      pushConfig: { pushEndpoint: endpoint.url, oidcToken: { serviceAccountEmail: 'a@example.com' } },
      retryPolicy: { minimumBackoff: '600s', maximumBackoff: '600s' },
      deadLetterPolicy: { deadLetterTopic: topicName('dead'), maxDeliveryAttempts: 5 },
    };
    const pubSub = { topics: ['topic', 'dead'], subscriptions: [push, { name: 'dead', topic: 'dead' }] };
    const mq = await startKit({ connectors: { pubSub } });
    await mq.advance(DAY);
    await mq.gcp().publisher.publish({ topic: topicName('topic'), messages: [{ data }] });
    await eventually(() => expect(endpoint.posts).not.toEqual([]));
    await mq.advance(DAY);
    expect(endpoint.posts).toHaveLength(5);
    await mq.waitForMessage({ channel: 'gcp.sub.dead', timeoutMs: 0 });
    const claims = endpoint.posts.at(-1)?.headers.authorization?.split('.')[1] ?? '';
    expect(JSON.parse(Buffer.from(claims, 'base64url').toString()).iat * 1000).toBeLessThanOrEqual(
      Date.now(),
    );
  });

  it('ends a jump of a week without every retry of a push that keeps failing', async () => {
    const endpoint = await startEndpoint(500);
    const subscriptions = [{ name: 'push', topic: 'topic', pushConfig: { pushEndpoint: endpoint.url } }];
    const mq = await startKit({ connectors: { pubSub: { topics: ['topic'], subscriptions } } });
    await mq.gcp().publisher.publish({ topic: topicName('topic'), messages: [{ data }] });
    await mq.advance(7 * DAY);
    expect(endpoint.posts.length).toBeLessThan(2 * TEST_API_LIMITS.pushRoundsMax);
    expect(mq.now()).toBeGreaterThan(Date.now() + 6 * DAY);
  });

  it("runs a trigger's retries in one jump, up to the dead-letter queue", async () => {
    const endpoint = await startEndpoint(500);
    const deadLetter = { queue: 'dead', maxReceiveCount: 3 };
    const queues = ['dead', { name: 'q', attributes: { VisibilityTimeout: 900 }, deadLetter }];
    const mq = await startKit({
      connectors: { aws: { queues } },
      triggers: [{ queue: 'q', url: endpoint.url }],
    });
    await mq.send('q', 'x');
    await mq.advance(60 * MINUTE);
    expect(endpoint.posts).toHaveLength(3);
    expect(await mq.receive('dead')).toEqual(['x']);
    const last = await mq.waitForMessage({ channel: 'sqs.q', event: 'delivered', count: 3 });
    expect(last.reason).toBe('endpoint answered 500, attempt 3 of 3');
  });

  it('tries an unavailable function only a few times in a long jump', async () => {
    const endpoint = await startEndpoint(404);
    const mq = await startKit({
      connectors: { aws: { queues: ['q'] } },
      functions: [{ name: 'Missing', endpoint: endpoint.url }],
      triggers: [{ queue: 'q', function: 'Missing', maximumConcurrency: 1 }],
    });
    await mq.send('q', 'x');
    const first = await mq.waitForMessage({ event: 'delivered', ...PATIENT });
    const before = endpoint.posts.length;
    await mq.advance(DAY);
    expect(endpoint.posts.length - before).toBeLessThan(TEST_API_LIMITS.pushRoundsMax / 2);
    expect(first.reason).toBe('endpoint answered 404; the message waits until the handler is available');
    endpoint.status = 200;
    await mq.advance(MINUTE);
    await mq.waitForMessage({ event: 'acked', ...PATIENT });
  });

  it('names no limit of attempts for a push that has passed it for lack of a dead-letter topic', async () => {
    const endpoint = await startEndpoint(500);
    const subscription = {
      name: 'pushed',
      topic: 'topic',
      pushConfig: { pushEndpoint: endpoint.url },
      deadLetterPolicy: { deadLetterTopic: topicName('dead'), maxDeliveryAttempts: 5 },
    };
    const pubSub = { topics: ['topic', 'dead'], subscriptions: [subscription] };
    const mq = await startKit({ connectors: { pubSub } });
    const { publisher } = mq.gcp();
    await publisher.deleteTopic({ topic: topicName('dead') });
    await publisher.publish({ topic: topicName('topic'), messages: [{ data }] });
    await mq.waitForMessage({ event: 'delivered', ...PATIENT });
    await mq.advance(2 * MINUTE);
    const sixth = await mq.waitForMessage({ event: 'delivered', count: 6, ...PATIENT });
    expect(sixth.reason).toBe('endpoint answered 500, attempt 6');
  });

  it('leaves the clients of all protocols connected across a week, and redelivers a held message once', async () => {
    const pubSub = { topics: ['topic'], subscriptions: [{ name: 'sub', topic: 'topic' }] };
    const credentials = [{ accessKeyId: 'test', secretAccessKey: 'test' }];
    const mq = await startKit({
      connectors: { aws: { queues: ['q'], credentials }, amqp: { queues: ['q'] }, pubSub },
    });
    const channel = await mq.amqp('?heartbeat=60');
    const overAmqp: string[] = [];
    await channel.consume('q', (message) => overAmqp.push(String(message?.content)));
    channel.sendToQueue('q', Buffer.from('held'));

    const { pubsub, publisher } = mq.gcp();
    const subscription = pubsub.subscription(subscriptionName('sub'), {
      streamingOptions: { maxStreams: 1 },
    });
    const overPubSub: Message[] = [];
    subscription.on('message', (message: Message) => overPubSub.push(message));
    const publish = (text: string) =>
      publisher.publish({ topic: topicName('topic'), messages: [{ data: Buffer.from(text) }] });
    await publish('held');

    const native = new NativeClient(`127.0.0.1:${mq.ports['native-grpc']}`);
    onTestFinished(() => native.close());
    const events = native.subscribe({ Channel: 'news' });
    await native.sendEvent({ Channel: 'news', Store: true, Body: data });
    await events.has(1);
    await mq.send('q', 'before');
    await eventually(() => expect([overAmqp.length, overPubSub.length]).toEqual([1, 1]));

    await mq.advance(7 * DAY - MINUTE * 60);
    await mq.waitForMessage({ channel: 'gcp.sub.sub', event: 'delivered', count: 2, timeoutMs: 0 });
    await mq.expectNoMessage({ channel: 'gcp.sub.sub', event: 'delivered', count: 3, timeoutMs: 0 });
    await mq.advance(MINUTE * 60);

    channel.sendToQueue('q', Buffer.from('after'));
    await publish('after');
    await mq.send('q', 'after');
    await native.sendEvent({ Channel: 'news', Store: true, Body: Buffer.from('after') });
    expect(await mq.receive('q')).toEqual(['after']);
    expect(String((await events.has(2))[1]?.Body)).toBe('after');
    await eventually(() => expect(overAmqp).toEqual(['held', 'after']));
    await eventually(() => expect(overPubSub.map((message) => String(message.data))).toContain('after'));
    for (const message of overPubSub) message.ack();
    await subscription.close();
  });
});
