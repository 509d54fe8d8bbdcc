import type { ServiceBusMessage, ServiceBusReceivedMessage, ServiceBusReceiver } from '@azure/service-bus';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import { ChosenDeliveries } from '../../../src/core/queue/dispatch/chosen-deliveries.ts';
import { useServer } from '../../support/broker/server.ts';
import { HAS_TEST_API, Namespace } from './namespace.ts';

const server = useServer({
  connectors: ['service-bus'],
  config: {
    testApi: { enable: HAS_TEST_API },
    connectors: { serviceBus: { queues: [{ name: 'declared' }] } },
  },
});
const namespace = new Namespace(server);
const MINUTE_MS = 60_000;
const MANUAL = { maxAutoLockRenewalDurationInMs: 0 };

const bodies = (messages: readonly ServiceBusReceivedMessage[]) => messages.map(({ body }) => body);
const code = (expected: string) => ({ code: expected });
const saying = (text: string) => ({ message: expect.stringContaining(text) });

async function next(receiver: ServiceBusReceiver): Promise<ServiceBusReceivedMessage> {
  const [message] = await receiver.receiveMessages(1);
  return message!;
}

async function setUp(definition: object = {}, ...messages: ServiceBusMessage[]) {
  const name = await namespace.create('queue', definition);
  const client = namespace.client();
  const sender = client.createSender(name);
  if (messages.length > 0) await sender.sendMessages(messages);
  const receiver = client.createReceiver(name, MANUAL);
  const dead = client.createReceiver(name, { ...MANUAL, subQueueType: 'deadLetter' });
  // A connection remembers where its last peek ended.
  const peek = (from = namespace.client().createReceiver(name)) => from.peekMessages(100);
  return { name, client, sender, receiver, dead, peek };
}

/** A lock's end is given in the client's time, whatever the broker's clock shows. */
async function expectLockOfOneMinute(renew: () => Promise<Date>) {
  const toleranceMs = 1000;
  const before = Date.now();
  const renewedAt = (await renew()).getTime() - MINUTE_MS;
  expect(renewedAt).toBeGreaterThan(before - toleranceMs);
  expect(renewedAt).toBeLessThan(Date.now() + toleranceMs);
}

describe('a queue', () => {
  it("keeps a message's properties, and adds the broker's", async () => {
    const sent = {
      body: { total: 7 },
      messageId: 'm1',
      correlationId: 'c',
      subject: 's',
      to: 't',
      replyTo: 'r',
      replyToSessionId: 'rs',
      contentType: 'application/json',
      partitionKey: 'p',
      timeToLive: 10 * 24 * 60 * MINUTE_MS,
      applicationProperties: { text: 'a', whole: 1, real: 1.5, flag: true, nothing: null },
    };
    const { sender, receiver, peek } = await setUp();
    await sender.sendMessages(sent);
    const message = await next(receiver);
    expect(message).toMatchObject({ ...sent, deliveryCount: 0, state: 'active' });
    expect(message.sequenceNumber?.toNumber()).toBe(1);
    expect(message.lockedUntilUtc!.getTime()).toBeGreaterThanOrEqual(
      message.enqueuedTimeUtc!.getTime() + MINUTE_MS,
    );
    await receiver.completeMessage(message);
    expect(await peek()).toEqual([]);
  });

  it('delivers a batch in order, with every kind of body', async () => {
    const { sender, receiver } = await setUp();
    await sender.sendMessages([
      { body: 'text', bodyType: 'value' },
      { body: [[1, 2], ['a']], bodyType: 'sequence' },
      { body: Buffer.alloc(100_000, 0xff) },
    ]);
    const messages = await receiver.receiveMessages(3);
    expect(messages.map((one) => one._rawAmqpMessage.bodyType)).toEqual(['value', 'sequence', 'data']);
    expect(bodies(messages).slice(0, 2)).toEqual(['text', [[1, 2], ['a']]]);
    expect(Buffer.alloc(100_000, 0xff).equals(messages[2]!.body)).toBe(true);
    await sender.sendMessages({ body: 'marker' });
    expect((await next(receiver)).body).toBe('marker');
  });

  it('serves a processor while sends are in flight, in order', async () => {
    const { sender, receiver } = await setUp();
    const numbers = Array.from({ length: 100 }, (_, i) => i);
    const seen: unknown[] = [];
    const done = new Promise<void>((resolve, reject) => {
      receiver.subscribe(
        {
          processMessage: async ({ body }) => {
            if (seen.push(body) === numbers.length) resolve();
          },
          processError: async ({ error }) => reject(error),
        },
        { maxConcurrentCalls: 20 },
      );
    });
    await sender.sendMessages({ body: 0 });
    await Promise.all(numbers.slice(1).map((body) => sender.sendMessages({ body })));
    await done;
    expect(seen).toEqual(numbers);
  });

  it('removes what a receive-and-delete receiver gets, and nothing more', async () => {
    const { name, client, peek } = await setUp({}, { body: 1 }, { body: 2 }, { body: 3 });
    const deleting = client.createReceiver(name, { receiveMode: 'receiveAndDelete' });
    expect(bodies(await deleting.receiveMessages(2))).toEqual([1, 2]);
    await deleting.close();
    expect(bodies(await peek())).toEqual([3]);
  });

  it('counts abandoned deliveries, changes properties, and dead-letters at the limit', async () => {
    const { receiver, dead } = await setUp(
      { maxDeliveryCount: 2 },
      { body: 1, applicationProperties: { a: 1 } },
    );
    await receiver.abandonMessage(await next(receiver), { b: 2 });
    const again = await next(receiver);
    expect(again).toMatchObject({ deliveryCount: 1, applicationProperties: { a: 1, b: 2 } });
    await receiver.abandonMessage(again);
    const letter = await next(dead);
    expect(letter).toMatchObject({
      deadLetterReason: 'MaxDeliveryCountExceeded',
      deliveryCount: 2,
      messageId: again.messageId,
    });
    await dead.abandonMessage(letter);
    expect((await next(dead)).deliveryCount).toBe(2);
  });

  it("dead-letters with the receiver's reason, but only once", async () => {
    const { receiver, dead, peek } = await setUp({}, { body: 1 });
    const reason = { deadLetterReason: 'Bad', deadLetterErrorDescription: 'Very' };
    await receiver.deadLetterMessage(await next(receiver), { ...reason, extra: 1 });
    const letter = await next(dead);
    expect(letter).toMatchObject({ ...reason, applicationProperties: { extra: 1 }, deliveryCount: 0 });
    await expect(dead.deadLetterMessage(letter)).rejects.toMatchObject(
      saying('cannot be dead-lettered again'),
    );
    expect(bodies(await peek(dead))).toEqual([1]);
  });

  it('finds dead letters by the sequence numbers that they had, and keeps their enqueue times', async () => {
    const { sender, receiver, dead, peek } = await setUp();
    for (const body of [1, 2, 3, 4]) await sender.sendMessages({ body });
    const sent = [await next(receiver), await next(receiver), await next(receiver), await next(receiver)];
    const placeOf = (message: ServiceBusReceivedMessage) => [
      message.body,
      message.sequenceNumber?.toNumber(),
      message.enqueuedTimeUtc,
    ];
    const from = async (index: number, count: number) =>
      (await dead.peekMessages(count, { fromSequenceNumber: sent[index]!.sequenceNumber! })).map(placeOf);
    if (HAS_TEST_API) await namespace.advance(1_000);
    for (const index of [3, 1]) await receiver.deadLetterMessage(sent[index]!);
    expect((await peek(dead)).map(placeOf)).toEqual([sent[1]!, sent[3]!].map(placeOf));
    await receiver.deadLetterMessage(sent[2]!);
    expect(await from(2, 1)).toEqual([placeOf(sent[2]!)]);

    const [first, second] = [await next(dead), await next(dead)];
    expect(placeOf(first)).toEqual(placeOf(sent[3]!));
    await dead.deferMessage(first);
    await dead.completeMessage(second);
    expect(await from(0, 1)).toEqual([placeOf(sent[2]!)]);
    await expect(dead.receiveDeferredMessages(sent[0]!.sequenceNumber!)).rejects.toMatchObject(
      code('MessageNotFound'),
    );
    expect(bodies(await dead.receiveDeferredMessages(first.sequenceNumber!))).toEqual([4]);
  });

  it.each([1, 3])(
    'dead-letters a message that is deferred in the last of %i deliveries',
    async (maxDeliveryCount) => {
      const { receiver, dead, peek } = await setUp({ maxDeliveryCount }, { body: 1 });
      const first = await next(receiver);
      const take = async () => (await receiver.receiveDeferredMessages(first.sequenceNumber!))[0]!;
      await receiver.deferMessage(first, { step: 1 });
      for (let step = 2; step <= maxDeliveryCount; step++)
        await receiver.deferMessage(await take(), { step });
      expect(await peek()).toEqual([]);
      expect(await next(dead)).toMatchObject({
        deadLetterReason: 'MaxDeliveryCountExceeded',
        applicationProperties: { step: maxDeliveryCount },
        state: 'active',
      });
    },
  );

  it('does not count the delivery of a deferred message whose client has left before the reply', async () => {
    const { name, receiver } = await setUp({ maxDeliveryCount: 2 }, { body: 1 });
    const first = await next(receiver);
    await receiver.deferMessage(first);
    const leaving = namespace.client();
    let answered: (deliveries: unknown) => void = () => undefined;
    const hasAnswered = new Promise((resolve) => (answered = resolve));
    const slow = vi.spyOn(ChosenDeliveries.prototype, 'receiveParked');
    onTestFinished(() => slow.mockRestore());
    slow.mockImplementationOnce(async function (this: ChosenDeliveries, request) {
      await leaving.close();
      const deliveries = await this.receiveParked(request);
      answered(deliveries);
      return deliveries;
    });
    leaving
      .createReceiver(name, MANUAL)
      .receiveDeferredMessages(first.sequenceNumber!)
      .catch(() => undefined);
    expect(await hasAnswered).toHaveLength(1);
    const again = await vi.waitFor(() => receiver.receiveDeferredMessages(first.sequenceNumber!), 10_000);
    expect(again).toMatchObject([{ body: 1, state: 'deferred', deliveryCount: 1 }]);
  });

  it('keeps a deferred message until it is asked for by number', async () => {
    const { receiver, dead, peek } = await setUp({}, { body: 1 }, { body: 2 });
    const first = await next(receiver);
    await receiver.deferMessage(first, { step: 1 });
    expect((await peek()).map(({ state }) => state)).toEqual(['deferred', 'active']);
    expect((await next(receiver)).body).toBe(2);
    const take = async () => (await receiver.receiveDeferredMessages(first.sequenceNumber!))[0]!;
    const deferred = await take();
    expect(deferred).toMatchObject({ body: 1, state: 'deferred', applicationProperties: { step: 1 } });
    await expect(take()).rejects.toMatchObject(code('MessageNotFound'));
    await receiver.abandonMessage(deferred);
    await receiver.deadLetterMessage(await take(), {
      deadLetterReason: 'Late',
      deadLetterErrorDescription: 'Too',
    });
    expect(await next(dead)).toMatchObject({ body: 1, deadLetterReason: 'Late', state: 'active' });
  });

  if (HAS_TEST_API)
    it('renews a lock, and refuses one that has expired', async () => {
      const { receiver } = await setUp({}, { body: 1 });
      const message = await next(receiver);
      await namespace.advance(40_000);
      await expectLockOfOneMinute(() => receiver.renewMessageLock(message));
      await namespace.advance(40_000);
      await receiver.renewMessageLock(message);
      await namespace.advance(MINUTE_MS);
      await expect(receiver.renewMessageLock(message)).rejects.toMatchObject(code('MessageLockLost'));
      await expect(receiver.completeMessage(message)).rejects.toMatchObject(code('MessageLockLost'));
      expect((await next(receiver)).deliveryCount).toBe(1);
    });

  it("lets another connection settle a lock whose link has closed, but not another queue's", async () => {
    const { name, receiver, peek } = await setUp({}, { body: 1 });
    const other = await setUp({}, { body: 1 });
    const message = await next(receiver);
    await next(other.receiver);
    await receiver.close();
    await expect(other.receiver.completeMessage(message)).rejects.toMatchObject(code('MessageLockLost'));
    await other.client.createReceiver(name).completeMessage(message);
    expect(await peek()).toEqual([]);
  });

  if (HAS_TEST_API)
    it('schedules and cancels messages', async () => {
      const { sender, receiver, peek } = await setUp();
      const at = new Date((await namespace.advance(0)) + 10 * MINUTE_MS);
      const [, second] = await sender.scheduleMessages([{ body: 1 }, { body: 2 }], at);
      await sender.cancelScheduledMessages(second!);
      await expect(sender.cancelScheduledMessages(second!)).rejects.toMatchObject(code('MessageNotFound'));
      expect(await peek()).toMatchObject([{ body: 1, state: 'scheduled', scheduledEnqueueTimeUtc: at }]);
      await namespace.advance(10 * MINUTE_MS);
      const due = await next(receiver);
      expect(due).toMatchObject({ body: 1, state: 'active' });
      expect(due.sequenceNumber!.toNumber()).toBeGreaterThan(second!.toNumber());
    });

  if (HAS_TEST_API)
    it("expires messages after the queue's time to live", async () => {
      const definition = { defaultMessageTimeToLive: 'PT5M', deadLetteringOnMessageExpiration: true };
      const { dead, peek } = await setUp(definition, { body: 1, timeToLive: 60 * MINUTE_MS });
      expect(await peek()).toMatchObject([{ timeToLive: 5 * MINUTE_MS }]);
      await namespace.advance(6 * MINUTE_MS);
      expect(await next(dead)).toMatchObject({ body: 1, deadLetterReason: 'TTLExpiredException' });
    });

  it('is peeked page by page', async () => {
    const { receiver } = await setUp({}, { body: 1 }, { body: 2 }, { body: 3 });
    await next(receiver);
    expect(bodies(await receiver.peekMessages(2))).toEqual([1, 2]);
    expect(bodies(await receiver.peekMessages(2))).toEqual([3]);
    expect(await receiver.peekMessages(2)).toEqual([]);
  });

  it('delivers a message of another protocol', async () => {
    const { name, receiver } = await setUp();
    const channel = `servicebus.${name.toLowerCase()}` as ChannelName;
    await server().broker.send(
      [{ channel, id: 'f', body: Buffer.from('"x"'), tags: new Map([['k', 'v']]) }],
      { form: 'send' },
    );
    await receiver.abandonMessage(await next(receiver), { n: 1 });
    expect(await next(receiver)).toMatchObject({
      messageId: 'f',
      body: 'x',
      applicationProperties: { k: 'v', n: 1 },
    });
  });

  it('shows its receivers in the list of connections', async () => {
    const { name, receiver } = await setUp({}, { body: 1 });
    await next(receiver);
    const { connections } = await namespace.api<{ connections: object[] }>('GET', 'connections');
    expect(connections).toContainEqual(
      expect.objectContaining({
        library: 'MSJSClient 7.10.0',
        consumes: [`servicebus.${name.toLowerCase()}`],
      }),
    );
  });
});

describe('a refusal', () => {
  it('names a missing entity', async () => {
    const client = namespace.client();
    const missing = code('MessagingEntityNotFound');
    await expect(client.createSender('missing').sendMessages({ body: 1 })).rejects.toMatchObject(missing);
    await expect(next(client.createReceiver('missing'))).rejects.toMatchObject(missing);
    await expect(client.createReceiver('missing').peekMessages(1)).rejects.toMatchObject(missing);
  });

  it('says what an entity cannot do', async () => {
    const { name, client } = await setUp();
    const topic = await namespace.create('topic');
    const subscription = await namespace.create('subscription', { topic, forwardTo: name });
    const send = (path: string) => client.createSender(path).sendMessages({ body: 1 });
    await expect(send(`${name}/$DeadLetterQueue`)).rejects.toMatchObject(saying('dead-letter queue'));
    await expect(send(`${topic}/Subscriptions/${subscription}`)).rejects.toMatchObject(saying('its topic'));
    await expect(next(client.createReceiver(topic))).rejects.toMatchObject(saying('its subscriptions'));
    await expect(next(client.createReceiver(topic, subscription))).rejects.toMatchObject(
      saying('auto-forwarding'),
    );
  });

  it('limits the size of a message', async () => {
    const { sender } = await setUp({ maxMessageSizeInKilobytes: 1 });
    expect((await sender.createMessageBatch()).maxSizeInBytes).toBe(1024);
    await expect(sender.sendMessages({ body: Buffer.alloc(2_000) })).rejects.toMatchObject(
      code('MessageSizeExceeded'),
    );
  });

  it.each([
    ['PATCH', { status: 'Disabled' }, 'MessagingEntityDisabled'],
    ['DELETE', undefined, 'MessagingEntityNotFound'],
  ])('ends a waiting receiver after %s %j', async (method, change, expected) => {
    const { name, sender, receiver } = await setUp({}, { body: 1 });
    await next(receiver);
    const waiting = next(receiver).catch((error: unknown) => error);
    await namespace.api(method, `resources/servicebus-queue/${name.toLowerCase()}`, change);
    expect(await waiting).toMatchObject(code(expected));
    await expect(sender.sendMessages({ body: 2 })).rejects.toMatchObject(code(expected));
  });

  if (HAS_TEST_API)
    it('comes from an injected fault', async () => {
      const { name, sender, receiver, peek } = await setUp({}, { body: 1 });
      await namespace.fault(name, 'error', 'send');
      await expect(sender.sendMessages({ body: 2 })).rejects.toMatchObject(code('ServiceBusy'));
      await namespace.fault(name, 'error', 'receive');
      await expect(next(receiver)).rejects.toMatchObject(code('ServiceBusy'));
      await namespace.fault(name, 'error', 'ack');
      await expect(receiver.completeMessage(await next(receiver))).rejects.toMatchObject(code('ServiceBusy'));
      expect(bodies(await peek())).toEqual([1]);
    });
});

describe('a topic', () => {
  it('delivers to each subscription, which has its own dead letters', async () => {
    const topic = await namespace.create('topic');
    const all = await namespace.create('subscription', { topic });
    const large = await namespace.create('subscription', {
      topic,
      rules: [{ name: 'r', sqlFilter: 'n > 1' }],
    });
    const client = namespace.client();
    await client
      .createSender(topic)
      .sendMessages([1, 2].map((n) => ({ body: n, applicationProperties: { n } })));
    expect(bodies(await client.createReceiver(topic, all).receiveMessages(2))).toEqual([1, 2]);
    const receiver = client.createReceiver(topic, large);
    await receiver.deadLetterMessage(await next(receiver));
    const letter = await next(client.createReceiver(topic, large, { subQueueType: 'deadLetter' }));
    expect(letter).toMatchObject({ body: 2, applicationProperties: { n: 2 }, deadLetterReason: undefined });
    expect(
      await client.createReceiver(topic, all, { subQueueType: 'transferDeadLetter' }).peekMessages(1),
    ).toEqual([]);
  });
});

describe('a session', () => {
  const withSessions = (...ids: string[]) =>
    setUp({ requiresSession: true }, ...ids.map((sessionId, body) => ({ body, sessionId })));

  it('has one receiver, many messages in flight, and keeps their order', async () => {
    const { name, client, receiver } = await withSessions('a b.c', 'other', 'a b.c', 'a b.c');
    const session = await client.acceptSession(name, 'a b.c', MANUAL);
    await expect(namespace.client().acceptSession(name, 'a b.c')).rejects.toMatchObject(
      code('SessionCannotBeLocked'),
    );
    await expect(next(receiver)).rejects.toMatchObject(saying('non-sessionful'));
    expect(bodies(await session.peekMessages(10))).toEqual([0, 2, 3]);
    const [first, second] = await session.receiveMessages(2);
    await session.completeMessage(second!);
    await session.abandonMessage(first!);
    expect(await session.receiveMessages(2)).toMatchObject([{ body: 0, deliveryCount: 1 }, { body: 3 }]);
    await session.close();
    const again = await client.acceptSession(name, 'a b.c', MANUAL);
    expect((await again.receiveMessages(2)).map(({ deliveryCount }) => deliveryCount)).toEqual([1, 0]);
  });

  it('is given to the next receiver that waits', async () => {
    const { name, client, sender } = await withSessions('a');
    expect((await client.acceptNextSession(name, MANUAL)).sessionId).toBe('a');
    const waiting = client.acceptNextSession(name, MANUAL);
    await sender.sendMessages({ body: 1, sessionId: 'b' });
    expect((await waiting).sessionId).toBe('b');
  });

  it('keeps its state and deferred messages for the next receiver', async () => {
    const { name, client } = await withSessions('a');
    const session = await client.acceptSession(name, 'a', MANUAL);
    expect(await session.getSessionState()).toBeNull();
    await session.setSessionState({ step: 1 });
    const message = await next(session);
    await session.deferMessage(message);
    await session.close();
    const again = await client.acceptSession(name, 'a', MANUAL);
    expect(await again.getSessionState()).toEqual({ step: 1 });
    const [deferred] = await again.receiveDeferredMessages(message.sequenceNumber!);
    await again.completeMessage(deferred!);
    expect(await again.peekMessages(1)).toEqual([]);
  });

  if (HAS_TEST_API)
    it('is renewed, and lost when its lock expires', async () => {
      const { name, client } = await withSessions('a');
      const session = await client.acceptSession(name, 'a', MANUAL);
      const message = await next(session);
      await namespace.advance(40_000);
      await expectLockOfOneMinute(() => session.renewSessionLock());
      await namespace.advance(40_000);
      await session.setSessionState('held');
      const waiting = next(session).catch((error: unknown) => error);
      await namespace.advance(MINUTE_MS);
      expect(await waiting).toMatchObject(code('SessionLockLost'));
      await expect(session.completeMessage(message)).rejects.toThrow();
      expect((await next(await client.acceptSession(name, 'a', MANUAL))).deliveryCount).toBe(1);
    });
});

it('reads a tilde in an address as a slash, unless an entity has that very name', async () => {
  await namespace.create('queue', { name: 'shop/orders' });
  const client = namespace.client();
  await client.createSender('shop~orders').sendMessages({ body: 'first' });
  await namespace.create('queue', { name: 'shop~orders' });
  await namespace.client().createSender('shop~orders').sendMessages({ body: 'second' });
  expect(bodies(await client.createReceiver('shop/orders').peekMessages(2))).toEqual(['first']);
  expect(bodies(await client.createReceiver('shop~orders').peekMessages(2))).toEqual(['second']);
});
