import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import type { QueueSettings } from '../../../src/core/queue-types.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { arnOf, clientsAt, startReceiver } from './rig.ts';

/* Confirmed messages that cannot be delivered wait or become dead letters. */

const SOON = { timeout: 30_000 };
const [MINUTE, DAY] = [60_000, 86_400_000];
const SHOP = { source: ['shop', 'polymq'] };
const DEAD = { DeadLetterConfig: { Arn: arnOf('sqs', 'dead') } };
const REDRIVE = { RedrivePolicy: JSON.stringify({ deadLetterTargetArn: arnOf('sqs', 'dead') }) };

async function start({
  folder = '',
  webhookAllow = 'localhost,127.0.0.1',
  functions = [] as { name: string; url: string }[],
} = {}) {
  const running: RunningBroker = await startServer({
    alone: true,
    connectors: ['aws', 'native'],
    ...(folder !== '' && { folder }),
    config: {
      ...(folder === '' && { store: { engine: 'memory' } }),
      testApi: { enable: true },
      trace: { enable: true },
      functions,
      connectors: {
        aws: { region: 'us-east-1', webhookAllow, queues: ['jobs', 'dead'], buses: ['a', 'b'] },
      },
    },
  });
  const { broker } = running;
  const clients = clientsAt(running.address('aws').port);
  const stop = async (): Promise<void> => {
    clients.close();
    await running.stop();
  };
  onTestFinished(stop);
  const api = async (method: string, path: string, body?: object): Promise<string> => {
    const response = await fetch(`${urlOf(running, 'api')}/api/v1/${path}`, {
      method,
      ...(body && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }),
    });
    const text = await response.text();
    expect(response.ok, text).toBe(true);
    return text;
  };
  return {
    ...clients,
    broker,
    api,
    stop,
    advance: (advanceMs: number) => api('POST', 'test/clock', { advanceMs }),
    trace: (id = '') => api('GET', `trace?messageId=${id}`),
    depth: (channel: string): number => {
      const { ready = 0, delayed = 0, inFlight = 0 } = broker.queueStats(channelName(channel)) ?? {};
      return ready + delayed + inFlight;
    },
    send: (channel: string, body: string | Buffer) =>
      broker.send([{ channel: channelName(channel), id: 'sent', body: Buffer.from(body) }], {
        form: 'send',
        createMissing: true,
      }),
  };
}

type Rig = Awaited<ReturnType<typeof start>>;

it.each([
  ['is above its MaximumMessageSize', 'x'.repeat(2000)],
  ['would be above it with the reason for the failure', 'x'.repeat(750)],
  ['has a character that SendMessage refuses', '\uffff'],
])('gives a dead-letter queue an event that %s', async (_, text) => {
  const { rule, put, take, depth, sqs } = await start();
  const { QueueUrl } = await sqs.getQueueUrl({ QueueName: 'dead' });
  await sqs.setQueueAttributes({ QueueUrl, Attributes: { MaximumMessageSize: '1024' } });
  await rule('a', 'r', SHOP, { Arn: arnOf('sqs', 'missing'), ...DEAD });
  await put('a', { text });
  await expect.poll(() => depth('eventbridge.a'), SOON).toBe(0);
  expect(await take('dead')).toMatchObject([{ Body: expect.stringContaining(text) }]);
});

describe('a host that the allow-list no longer has', () => {
  /** Sets up a webhook, an API destination and a function, and restarts with a list that lacks their host. */
  async function blocked(hasDeadLetterQueue = false) {
    const folder = temporaryFolder();
    const receiver = await startReceiver();
    onTestFinished(() => {
      receiver.close();
      folder.remove();
    });
    const options = {
      folder: folder.path,
      functions: [{ name: 'f', url: `${receiver.url.replace('127.0.0.1', 'localhost')}/function` }],
    };
    const first = await start(options);
    const { TopicArn } = await first.sns.createTopic({ Name: 'news' });
    const Attributes = hasDeadLetterQueue ? REDRIVE : {};
    await first.sns.subscribe({ TopicArn, Protocol: 'http', Endpoint: `${receiver.url}/hook`, Attributes });
    await expect.poll(() => receiver.requests.length, SOON).toBe(1);
    const { Token } = JSON.parse(receiver.requests.pop()!.body);
    const { SubscriptionArn = '' } = await first.sns.confirmSubscription({ TopicArn, Token });
    const targets = [
      await first.destination('d', `${receiver.url}/destination`),
      arnOf('lambda', 'function:f'),
    ];
    const policy = { RetryPolicy: { MaximumRetryAttempts: 0 }, ...(hasDeadLetterQueue && DEAD) };
    await first.rule('a', 'r', SHOP, ...targets.map((Arn) => ({ Arn, ...policy })));
    await first.stop();
    const rig = await start({ ...options, webhookAllow: 'example.invalid' });
    const ids = [(await rig.sns.publish({ TopicArn, Message: 'm' })).MessageId, await rig.put('a')];
    for (const id of ids)
      await expect.poll(() => rig.trace(id), SOON).toContain('CONNECTORS_AWS_WEBHOOK_ALLOW');
    const hookQueue = `sns.news.s.${SubscriptionArn.split(':').at(-1)}`;
    const waiting = (): number[] => [rig.depth(hookQueue), rig.depth('eventbridge.a')];
    return { rig, receiver, options, ids, waiting };
  }

  it('gets its messages when it is allowed again', async () => {
    const { rig, receiver, options, ids, waiting } = await blocked();
    await rig.advance(5 * MINUTE);
    expect([waiting(), receiver.requests]).toEqual([[1, 2], []]);
    for (const id of ids) expect(await rig.trace(id)).toContain('waits until the host is allowed');
    await rig.stop();
    await (await start(options)).advance(20 * MINUTE);
    await expect
      .poll(() => receiver.requests.map(({ url }) => url).sort(), SOON)
      .toEqual(['/destination', '/function', '/hook']);
  });

  it("keeps them only for the event's maximum age and the subscription's retention", async () => {
    const { rig, waiting } = await blocked();
    await rig.advance(DAY + 20 * MINUTE);
    await expect.poll(waiting, SOON).toEqual([1, 0]);
    await rig.advance(14 * DAY);
    await expect.poll(waiting, SOON).toEqual([0, 0]);
  });

  it('has them dead-lettered if there is a queue for that', async () => {
    const { rig } = await blocked(true);
    await expect.poll(() => rig.depth('sqs.dead'), SOON).toBe(3);
  });
});

describe("a client's message that a queue of pending deliveries cannot use", () => {
  const oversized = Buffer.alloc(1024 * 1024 + 1, 'x');

  it.each<[string, Buffer, (rig: Rig) => Promise<string>]>([
    ['at most 1048576 bytes', oversized, async () => 'eventbridge.a'],
    [
      'takes no messages from clients',
      Buffer.from('m'),
      async ({ api }) => {
        const schedule = { name: 's', expression: 'at(2099-01-01T00:00:00)', target: { queue: 'jobs' } };
        await api('POST', 'resources/scheduler-schedule', schedule);
        return 'scheduler.default';
      },
    ],
    [
      'cannot be posted',
      Buffer.from('m'),
      async ({ sns }) => {
        const receiver = await startReceiver();
        onTestFinished(() => receiver.close());
        const { TopicArn } = await sns.createTopic({ Name: 'news' });
        await sns.subscribe({ TopicArn, Protocol: 'http', Endpoint: receiver.url });
        return 'sns.handshakes';
      },
    ],
  ])('is kept with the reason "%s"', async (reason, body, prepare) => {
    const rig = await start();
    const queue = await prepare(rig);
    const letters = `dead-letters.${queue}`;
    await rig.send(queue, body);
    await expect.poll(() => [rig.depth(queue), rig.depth(letters)], SOON).toEqual([0, 1]);
    const [{ message } = expect.unreachable()] = await rig.broker.peek(channelName(letters), 1);
    expect(body.equals(message.body)).toBe(true);
    expect(message.tags.get('polymq-reason')).toContain(reason);
    expect(await rig.trace('sent')).toContain('dead-lettered');
    await rig.api('GET', `resources/native-queue/${letters}`);
  });
});

describe.each<[string, Partial<QueueSettings> | undefined]>([
  ['is gone', undefined],
  ['is full', { maxLength: 1, overflow: 'reject' }],
])('a copy for an aliased queue that %s', (_, settings) => {
  /** The SQS queue `refusing` refuses every message. Sends that include `blocked` fail, as in an alarm, until `recover`. */
  async function failing(blocked: string) {
    const rig = await start();
    const { broker } = rig;
    const channel = channelName('real');
    await broker.change([{ do: 'create-queue', channel, settings: settings ?? {} }]);
    await rig.api('POST', 'aliases', { alias: 'sqs.refusing', channel });
    await rig.sqs.createQueue({ QueueName: 'refusing' });
    await (settings ? rig.send(channel, 'first') : broker.change([{ do: 'delete-queue', channel }]));
    const send = broker.send.bind(broker);
    let refusals = 0;
    const spy = vi.spyOn(broker, 'send').mockImplementation((messages, options) => {
      if (!messages.some((one) => one.channel.startsWith(blocked))) return send(messages, options);
      refusals++;
      return Promise.reject(new BrokerError('unavailable', 'The disk is full'));
    });
    const recover = async (): Promise<void> => {
      await expect.poll(() => refusals, SOON).toBeGreaterThan(0);
      spy.mockRestore();
      await rig.advance(MINUTE);
    };
    const topic = async (Name: string, Attributes = {}): Promise<string | undefined> => {
      const { TopicArn } = await rig.sns.createTopic({ Name, Attributes });
      await rig.sns.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: arnOf('sqs', 'jobs') });
      await rig.sns.subscribe({
        TopicArn,
        Protocol: 'sqs',
        Endpoint: arnOf('sqs', 'refusing'),
        Attributes: REDRIVE,
      });
      return TopicArn;
    };
    await rig.rule('b', 'r', SHOP, { Arn: arnOf('sqs', 'jobs') }, { Arn: arnOf('sqs', 'refusing'), ...DEAD });
    const expectOneEach = () =>
      expect.poll(() => [rig.depth('sqs.jobs'), rig.depth('sqs.dead')], SOON).toEqual([1, 1]);
    return { ...rig, recover, topic, expectOneEach };
  }

  it('is dead-lettered after a failure between two buses', async () => {
    const { rule, put, recover, expectOneEach } = await failing('eventbridge.b');
    await rule('a', 'r', SHOP, { Arn: arnOf('events', 'event-bus/b') });
    await put('a');
    await recover();
    await expectOneEach();
  });

  it("is dead-lettered when a FIFO topic's publisher tries again", async () => {
    const { sns, topic, recover, expectOneEach } = await failing('sqs.dead');
    const TopicArn = await topic('news.fifo', { FifoTopic: 'true' });
    const input = { TopicArn, Message: 'm', MessageGroupId: 'g', MessageDeduplicationId: 'once' };
    await expect(sns.publish(input)).rejects.toThrow('The disk is full');
    await recover();
    await sns.publish(input);
    await expectOneEach();
  });

  // A route waits for a full queue.
  if (settings === undefined)
    it.each([
      ['sns.news', 'sqs.dead'],
      ['eventbridge.b', 'eventbridge.b'],
    ])('is dead-lettered after a failure of a route to %s', async (to, blocked) => {
      const { api, send, topic, recover, expectOneEach } = await failing(blocked);
      await topic('news');
      await send('source', 'm');
      await api('POST', 'resources/route', { name: 'r', from: 'source', to });
      await recover();
      await expectOneEach();
    });
});
