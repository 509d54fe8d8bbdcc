import {
  ReceiveMessageCommand,
  SendMessageCommand,
  SQSClient,
  CreateQueueCommand,
} from '@aws-sdk/client-sqs';
import type { ServiceBusReceivedMessage, ServiceBusReceiver } from '@azure/service-bus';
import { describe, expect, it, onTestFinished } from 'vitest';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { HAS_TEST_API, Namespace } from './namespace.ts';

const server = useServer({
  connectors: ['service-bus', 'aws', 'gcp'],
  config: {
    testApi: { enable: HAS_TEST_API },
    trace: { enable: true },
    connectors: {
      serviceBus: {
        queues: [{ name: 'Inbox', forwardTo: 'News' }],
        topics: [{ name: 'News' }],
        subscriptions: [
          { topic: 'news', name: 'Red', rules: [{ name: 'red', sqlFilter: "colour = 'red'" }] },
        ],
      },
    },
  },
});
const namespace = new Namespace(server);
const HOUR_MS = 3_600_000;

const channelOf = (path: string) => `servicebus.${path.toLowerCase()}`;
const routeOf = (path: string) => `queues/${encodeURIComponent(channelOf(path))}`;

async function take(receiver: ServiceBusReceiver, count: number): Promise<ServiceBusReceivedMessage[]> {
  const messages: ServiceBusReceivedMessage[] = [];
  while (messages.length < count) messages.push(...(await receiver.receiveMessages(count - messages.length)));
  return messages;
}

const peek = (path: string) => namespace.client().createReceiver(path).peekMessages(100);
const bodiesIn = async (path: string) => (await peek(path)).map(({ body }) => body);
const traceOf = (id: string) =>
  namespace.api<{ events: object[]; waiting: object[] }>('GET', `trace?messageId=${id}`);

async function topicWith(topicDefinition: object, ...definitions: object[]) {
  const topic = await namespace.create('topic', topicDefinition);
  const paths: string[] = [];
  for (const definition of definitions)
    paths.push(`${topic}/Subscriptions/${await namespace.create('subscription', { topic, ...definition })}`);
  const client = namespace.client();
  return { topic, paths, client, sender: client.createSender(topic) };
}

describe('a topic', () => {
  if (HAS_TEST_API)
    it('applies the rules that hold when a scheduled message is due', async () => {
      const { topic, sender, client } = await topicWith({});
      const due = new Date((await namespace.advance(0)) + HOUR_MS);
      const [cancelled] = await sender.scheduleMessages([{ body: 'cancelled' }, { body: 'kept' }], due);
      await sender.cancelScheduledMessages(cancelled!);
      const late = await namespace.create('subscription', { topic });
      expect(await bodiesIn(`${topic}/Subscriptions/${late}`)).toEqual([]);
      await namespace.advance(HOUR_MS);
      await take(client.createReceiver(topic, late), 1);
      expect(await bodiesIn(`${topic}/Subscriptions/${late}`)).toEqual(['kept']);
    });

  it('drops duplicates once for all subscriptions, and keeps the order', async () => {
    const { paths, sender, client } = await topicWith({ requiresDuplicateDetection: true }, {}, {});
    await sender.sendMessages(['a', 'b', 'a', 'c'].map((messageId) => ({ messageId, body: messageId })));
    for (const path of paths) {
      await take(client.createReceiver(path), 3);
      expect(await bodiesIn(path)).toEqual(['a', 'b', 'c']);
    }
  });

  it('limits the life of its copies by its own time to live', async () => {
    const { paths, sender } = await topicWith({ defaultMessageTimeToLive: 'PT1M' }, {});
    await sender.sendMessages({ body: 'short', timeToLive: HOUR_MS });
    expect(await peek(paths[0]!)).toMatchObject([{ timeToLive: 60_000 }]);
  });

  it('dead-letters a copy without a session, and one on which a rule fails', async () => {
    const failing = { rules: [{ name: 'divide', sqlFilter: '1 / zero = 1' }] };
    const { paths, sender } = await topicWith({}, { requiresSession: true }, failing, { status: 'Disabled' });
    await sender.sendMessages({ body: 'x', applicationProperties: { zero: 0 } });
    const reasons = async (path: string) =>
      (await peek(`${path}/$DeadLetterQueue`)).map((one) => one.deadLetterReason);
    expect([await reasons(paths[0]!), await reasons(paths[1]!)]).toEqual([
      ['Session id is null.'],
      ['FilterException'],
    ]);
    const [unnumbered] = await peek(`${paths[1]!}/$DeadLetterQueue`);
    expect(unnumbered!.sequenceNumber!.toNumber()).toBeGreaterThan(2 ** 48);
    expect(await namespace.api('GET', routeOf(paths[2]!))).toMatchObject({ ready: 0 });
  });

  it('says in the trace which rule did not match', async () => {
    await namespace
      .client()
      .createSender('News')
      .sendMessages({ messageId: 'blue-1', body: 'x', applicationProperties: { colour: 'blue' } });
    expect((await traceOf('blue-1')).events).toMatchObject([
      { event: 'published', resource: 'servicebus.news' },
      {
        event: 'filtered',
        target: 'servicebus.news/subscriptions/red',
        reason: expect.stringMatching(/rule 'red'.*colour is 'blue'/),
      },
    ]);
  });
});

describe('auto-forwarding', () => {
  if (HAS_TEST_API)
    it('passes a message through a declared queue and topic, and a wait takes the names as they are spelled', async () => {
      await namespace
        .client()
        .createSender('inbox')
        .sendMessages({ body: 'hello', applicationProperties: { colour: 'red' } });
      await namespace.api('POST', 'test/wait', {
        channel: 'servicebus.News/Subscriptions/Red',
        text: 'hello',
        timeoutMs: 60_000,
      });
      expect(await bodiesIn('News/Subscriptions/Red')).toEqual(['hello']);
    });

  it('ends a loop after four hops', async () => {
    const first = await namespace.create('queue');
    const second = await namespace.create('queue', { forwardTo: first });
    await namespace.api('PATCH', `resources/servicebus-queue/${first}`, { forwardTo: second });
    const client = namespace.client();
    await client.createSender(first).sendMessages({ body: 'round' });
    const [stopped] = await take(client.createReceiver(first, { subQueueType: 'transferDeadLetter' }), 1);
    expect(stopped).toMatchObject({ body: 'round', deadLetterReason: 'MaxTransferHopCountExceeded' });
  });

  it.each([
    ['disabled', 'PATCH', { status: 'SendDisabled' }, 'MessagingEntityDisabledException'],
    ['deleted', 'DELETE', undefined, 'MessagingEntityNotFoundException'],
  ])('keeps a message whose target is %s', async (_, method, body, deadLetterReason) => {
    const target = await namespace.create('queue');
    const source = await namespace.create('queue', { forwardTo: target });
    await namespace.api(method, `resources/servicebus-queue/${target}`, body);
    const client = namespace.client();
    await client.createSender(source).sendMessages({ body: 'kept' });
    expect(
      await take(client.createReceiver(source, { subQueueType: 'transferDeadLetter' }), 1),
    ).toMatchObject([{ body: 'kept', deadLetterReason }]);
  });

  it('moves dead letters on, with their source', async () => {
    const target = await namespace.create('queue');
    const source = await namespace.create('queue', {
      forwardDeadLetteredMessagesTo: target,
      maxDeliveryCount: 1,
    });
    const client = namespace.client();
    await client.createSender(source).sendMessages({ body: 'bad' });
    const receiver = client.createReceiver(source);
    await receiver.abandonMessage((await take(receiver, 1))[0]!);
    expect(await take(client.createReceiver(target), 1)).toMatchObject([
      { deadLetterSource: source, deadLetterReason: 'MaxDeliveryCountExceeded' },
    ]);
  });

  it('keeps a dead letter whose target is deleted', async () => {
    const target = await namespace.create('queue');
    const source = await namespace.create('queue', { forwardDeadLetteredMessagesTo: target });
    await namespace.api('DELETE', `resources/servicebus-queue/${target}`);
    const client = namespace.client();
    await client.createSender(source).sendMessages({ body: 'kept' });
    const receiver = client.createReceiver(source);
    await receiver.deadLetterMessage((await take(receiver, 1))[0]!);
    const kept = await take(client.createReceiver(source, { subQueueType: 'transferDeadLetter' }), 1);
    expect(kept).toMatchObject([{ body: 'kept' }]);
  });
});

describe('an operator', () => {
  it('redrives a dead letter into its session, without its reason and with its types', async () => {
    const name = await namespace.create('queue', { requiresSession: true });
    const client = namespace.client();
    const applicationProperties = { count: 3, when: new Date(0) };
    await client
      .createSender(name)
      .sendMessages({ body: 'again', sessionId: 'a b.c', subject: 'order', applicationProperties });
    const session = await client.acceptSession(name, 'a b.c');
    await session.deadLetterMessage((await take(session, 1))[0]!, {
      deadLetterReason: 'Bad',
      deadLetterErrorDescription: 'No stock',
    });
    const dead = routeOf(`${name}/$DeadLetterQueue`);
    const { messages } = await namespace.api<{ messages: [{ ref: string }] }>('GET', `${dead}/browse`);
    expect(messages).toMatchObject([
      { groupId: 'a b.c', deadLetter: { source: channelOf(name), reason: 'Bad: No stock' } },
    ]);
    await namespace.api('POST', `${dead}/redrive`, {
      refs: [messages[0].ref],
      edit: { setAttributes: [{ name: 'count', value: '4' }] },
    });
    const [again] = await take(session, 1);
    expect(again).toMatchObject({
      body: 'again',
      subject: 'order',
      deliveryCount: 0,
      deadLetterReason: undefined,
    });
    expect(again!.applicationProperties).toEqual({ count: 4, when: 0 });
  });

  it('is told when a message without a session id would reach no receiver', async () => {
    const [plain, sessions] = [
      await namespace.create('queue', {}),
      await namespace.create('queue', { requiresSession: true }),
    ];
    const send = (name: string) =>
      namespace.api('POST', `${routeOf(name)}/messages`, { messages: [{ body: 'x' }] });
    expect(await send(plain)).not.toHaveProperty('warnings');
    expect(await send(sessions)).toMatchObject({ warnings: [expect.stringContaining('requires sessions')] });
    const { messages } = await namespace.api<{ messages: [{ ref: string }] }>(
      'GET',
      `${routeOf(plain)}/browse`,
    );
    const redrive = { refs: [messages[0].ref], to: channelOf(sessions) };
    expect(await namespace.api('POST', `${routeOf(plain)}/redrive`, redrive)).toMatchObject({
      results: [{ status: 'failed', error: expect.stringContaining('requires sessions') }],
    });
  });

  it('is told that a dead-letter queue cannot be deleted on its own', async () => {
    const name = await namespace.create('queue', {});
    await expect(
      namespace.api('DELETE', `resources/servicebus-dead-letter-queue/${name.toLowerCase()}`),
    ).rejects.toThrow('cannot be created, changed or deleted on their own');
  });

  it('schedules a message on a topic with a delay', async () => {
    const { topic, paths } = await topicWith({}, {});
    const messages = [{ body: 'later', delayMs: HOUR_MS }, { body: 'now' }];
    await namespace.api('POST', `${routeOf(topic)}/messages`, { messages });
    expect((await bodiesIn(paths[0]!)).map(String)).toEqual(['now']);
    expect(await peek(topic)).toMatchObject([{ state: 'scheduled' }]);
  });

  it('sends typed properties, and learns why a message waits', async () => {
    const name = await namespace.create('queue', { requiresSession: true });
    const session = await namespace.client().acceptSession(name, 'one two');
    const sent = {
      body: 'x',
      groupId: 'one two',
      attributes: { n: '7' },
      attributeTypes: { n: 'int' },
      properties: { messageId: 'held-1', subject: 's' },
    };
    await namespace.api('POST', `${routeOf(name)}/publish`, sent);
    expect((await traceOf('held-1')).waiting).toMatchObject([
      { code: 'group-locked', sentence: expect.stringContaining('one two') },
    ]);
    const [message] = await take(session, 1);
    expect(message).toMatchObject({ subject: 's', applicationProperties: { n: 7 } });
    await session.deferMessage(message!);
    expect((await traceOf('held-1')).waiting).toMatchObject([
      { code: 'parked', sentence: expect.stringContaining('deferred') },
    ]);
  });

  it('changes rules as resources, and previews a send', async () => {
    const { topic, paths } = await topicWith({}, {});
    const subscription = paths[0]!.split('/').at(-1);
    const { id } = await namespace.api<{ id: string }>('POST', 'resources/servicebus-rule', {
      topic,
      subscription,
      name: 'Big',
      sqlFilter: "size = 'big'",
    });
    await namespace.api('DELETE', `resources/servicebus-rule/${encodeURIComponent(`${paths[0]!},$Default`)}`);
    await namespace.api('PATCH', `resources/servicebus-rule/${encodeURIComponent(id)}`, {
      action: 'SET seen = TRUE',
    });
    const preview = (size: string) =>
      namespace.api('POST', `resources/servicebus-topic/${topic}/publish`, {
        body: '',
        attributes: { size },
        dryRun: true,
      });
    expect(await preview('big')).toMatchObject({
      destinations: [{ target: channelOf(paths[0]!), delivered: true }],
    });
    expect(await preview('small')).toMatchObject({
      destinations: [{ delivered: false, reason: expect.stringContaining("'Big'") }],
    });
  });

  it('shares a session queue with SQS clients through an alias', async () => {
    const name = await namespace.create('queue', { requiresSession: true });
    const sqs = new SQSClient({
      endpoint: urlOf(server(), 'aws'),
      region: 'us-east-1',
      credentials: { accessKeyId: 'a', secretAccessKey: 'b' },
    });
    onTestFinished(() => sqs.destroy());
    await namespace.api('POST', 'aliases', { alias: 'sqs.shared.fifo', channel: channelOf(name) });
    const { QueueUrl } = await sqs.send(
      new CreateQueueCommand({ QueueName: 'shared.fifo', Attributes: { FifoQueue: 'true' } }),
    );
    await sqs.send(
      new SendMessageCommand({
        QueueUrl,
        MessageBody: 'from SQS',
        MessageGroupId: 'g.1',
        MessageDeduplicationId: '1',
      }),
    );
    const client = namespace.client();
    const session = await client.acceptNextSession(name);
    expect(session.sessionId).toBe('g.1');
    await session.completeMessage((await take(session, 1))[0]!);
    await client.createSender(name).sendMessages({ body: Buffer.from('from Azure'), sessionId: 'g.2' });
    const { Messages } = await sqs.send(
      new ReceiveMessageCommand({ QueueUrl, WaitTimeSeconds: 20, MessageSystemAttributeNames: ['All'] }),
    );
    expect(Messages).toMatchObject([{ Body: 'from Azure', Attributes: { MessageGroupId: 'g.2' } }]);
  });

  it('gives a session queue the ordering keys of a Pub/Sub subscription that is its alias', async () => {
    const name = await namespace.create('queue', { requiresSession: true });
    await namespace.api('POST', 'aliases', { alias: 'gcp.sub.shared', channel: channelOf(name) });
    await namespace.api('POST', 'resources/pubsub-topic', { name: 'shared' });
    await namespace.api('POST', 'resources/pubsub-subscription', {
      name: 'shared',
      topic: 'shared',
      enableMessageOrdering: true,
    });
    await namespace.api('POST', 'resources/pubsub-topic/shared/publish', { body: 'x', groupId: 'a key' });
    expect((await namespace.client().acceptNextSession(name)).sessionId).toBe('a key');
  });
});
