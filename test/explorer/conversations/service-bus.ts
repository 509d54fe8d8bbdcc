import type { ServiceBusReceivedMessage, ServiceBusReceiver } from '@azure/service-bus';
import { serviceBus } from '../../support/uniform-clients/service-bus.ts';
import { MINUTE_MS } from '../script.ts';
import { check, words, fields, refuses, setting, type Conversation, type Talk } from './talk.ts';

const leaseMs = 5 * MINUTE_MS;
export const MANUAL = { maxAutoLockRenewalDurationInMs: 0 };

const SENT = [
  { body: 'a', to: 'x', subject: 'paid', applicationProperties: { n: 1, s: 'a_c', f: true } },
  { body: 'b', replyToSessionId: 'x', subject: 'paid', applicationProperties: { n: 2, s: 'abc', f: false } },
  { body: 'c', correlationId: 'x', applicationProperties: { n: 3, s: 'ac' } },
  { body: 'd', messageId: 'x', replyTo: 'x' },
];

/** Each filter with the messages of `SENT` that it matches. */
const FILTERS: readonly (readonly [string | object, string])[] = [
  ['n + 1 * 2 = 4', 'b'],
  ['5 - n - 1 = 1', 'c'],
  ['6 / n = 3 OR -n = -1', 'a b'],
  ['n % 2 = 1', 'a c'],
  ['n != 2', 'a c'],
  ['n = 1 OR n = 2 AND n = 3', 'a'],
  ['n NOT IN (1, 2)', 'c'],
  ['NOT (f = TRUE AND n < 3)', 'b c'],
  ['NOT (f = TRUE OR n = 1)', 'b'],
  ["s LIKE 'a_c'", 'a b'],
  ["s LIKE 'a%c'", 'a b c'],
  ["s NOT LIKE 'a!_%' ESCAPE '!'", 'b c'],
  ["s + 'd' = 'acd'", 'c'],
  ['NOT EXISTS(f)', 'c d'],
  ["sys.To = 'x' OR sys.CorrelationId = 'x'", 'a c'],
  ["sys.MessageId = 'x' AND sys.ReplyTo = 'x'", 'd'],
  ["sys.Label = 'paid' AND user.n > 1", 'b'],
  [{ to: 'x', label: 'paid' }, 'a'],
  [{ replyToSessionId: 'x' }, 'b'],
  [{ label: 'paid', properties: { s: 'abc' } }, 'b'],
];

export async function gets(
  t: Talk,
  receiver: ServiceBusReceiver,
  text: string,
): Promise<ServiceBusReceivedMessage[]> {
  const got: ServiceBusReceivedMessage[] = [];
  for (const word of words(text)) {
    const [one] = await receiver.receiveMessages(1, { maxWaitTimeInMs: t.world.rules.patienceMs });
    check(receiver.entityPath, one?.body, word);
    got.push(one!);
  }
  return got;
}

async function rules(t: Talk): Promise<void> {
  const client = await t.world.connect(serviceBus);
  await client.admin.createTopic(t.name);
  t.atEnd(() => client.admin.deleteTopic(t.name));
  const acting = FILTERS.map(([filter], i) => ({
    name: `r${i}`,
    [typeof filter === 'string' ? 'sqlFilter' : 'correlationFilter']: filter,
    action: i === 0 ? "SET n = n + 1; SET m = n; REMOVE s; SET sys.To = 'y'" : 'SET seen = 1',
  }));
  const plain = ['n < 3', 'n > 1'].map((sqlFilter, i) => ({ name: `plain${i}`, sqlFilter }));
  await t.define('servicebus-subscription', {
    name: 'all',
    topic: t.name,
    rules: [...acting, ...plain],
  });
  await (await client.sender(t.name)).sendMessages(SENT);
  const got = await client.sdk.createReceiver(t.name, 'all').peekMessages(100);
  const copiesOf = (rule?: string) => got.filter((one) => one.applicationProperties?.['RuleName'] === rule);
  for (const [i, [filter, text]] of FILTERS.entries())
    check(
      JSON.stringify(filter),
      copiesOf(`r${i}`).map(({ body }) => String(body)),
      words(text),
    );
  check(
    'Copies without an action',
    copiesOf().map((one) => one.applicationProperties),
    SENT.slice(0, 3).map((one) => one.applicationProperties),
  );
  const [changed] = copiesOf('r0');
  check(
    'An action',
    [changed!.to, changed!.applicationProperties],
    ['y', { n: 3, m: 3, f: false, RuleName: 'r0' }],
  );
}

async function settlements(t: Talk): Promise<void> {
  const client = await t.world.connect(serviceBus);
  const name = await t.create(client, '', { leaseMs });
  const sender = await client.sender(name);
  const receiver = client.sdk.createReceiver(name, MANUAL);
  await sender.sendMessages(words('a b').map((body) => ({ body, applicationProperties: { n: 0, kept: 1 } })));
  await receiver.abandonMessage((await gets(t, receiver, 'a'))[0]!, { n: 1 });
  const [abandoned, held] = await gets(t, receiver, 'a b');
  await receiver.deferMessage(abandoned!, { deferred: 1 });
  const scheduled = await sender.scheduleMessages(
    [{ body: 'cancelled' }, { body: 'd' }],
    new Date(t.world.broker.now() + leaseMs),
  );
  await sender.cancelScheduledMessages(scheduled[0]!);
  await sender.sendMessages({ body: 'c' });
  await gets(t, client.sdk.createReceiver(name, { receiveMode: 'receiveAndDelete' }), 'c');
  await t.advance(3);
  await receiver.renewMessageLock(held!);
  await t.advance(3);
  await gets(t, receiver, 'd');
  await receiver.completeMessage(held!);
  const [deferred] = await receiver.receiveDeferredMessages(abandoned!.sequenceNumber!);
  await receiver.deadLetterMessage(deferred!, { deadLetterReason: 'why', deadLetterErrorDescription: 'how' });
  const [dead] = await gets(
    t,
    client.sdk.createReceiver(name, { ...MANUAL, subQueueType: 'deadLetter' }),
    'a',
  );
  check('A dead letter', dead!.applicationProperties, {
    n: 1,
    kept: 1,
    deferred: 1,
    DeadLetterReason: 'why',
    DeadLetterErrorDescription: 'how',
  });
  check(
    'What is left',
    (await receiver.peekMessages(10)).map(({ body }) => String(body)),
    ['d'],
  );
}

async function scheduledLifetime(t: Talk): Promise<void> {
  const client = await t.world.connect(serviceBus);
  const name = await t.create(client, '', { leaseMs });
  const scheduledEnqueueTimeUtc = new Date(t.world.broker.now() + 2 * leaseMs);
  await (
    await client.sender(name)
  ).sendMessages(
    [1, 10].map((minutes) => ({
      body: String(minutes),
      timeToLive: minutes * MINUTE_MS,
      scheduledEnqueueTimeUtc,
    })),
  );
  for (const minutes of [10, 3]) await t.advance(minutes);
  await gets(t, client.sdk.createReceiver(name, MANUAL), '10');
}

async function sessions(t: Talk): Promise<void> {
  const client = await t.world.connect(serviceBus);
  const name = await t.create(client, '', { leaseMs, settings: { requiresSession: true } });
  await (
    await client.sender(name)
  ).sendMessages(words('a1 b1 a2 b2').map((body) => ({ body, messageId: body, sessionId: body[0]! })));
  const first = await client.sdk.acceptSession(name, 'a', MANUAL);
  await first.setSessionState('state');
  await first.completeMessage((await gets(t, first, 'a1 a2'))[0]!);
  await gets(t, await client.sdk.acceptNextSession(name, MANUAL), 'b1 b2');
  await first.close();
  const second = await client.sdk.acceptNextSession(name, MANUAL);
  check("A session's state", await second.getSessionState(), 'state');
  await gets(t, second, 'a2');
}

/** A topic applies its rules when a scheduled message is due. */
async function laterRules(t: Talk): Promise<void> {
  const client = await t.world.connect(serviceBus);
  const topic = await t.define('servicebus-topic', { name: t.name });
  await t.define('servicebus-subscription', { name: 'all', topic });
  await (
    await client.sender(topic)
  ).scheduleMessages(SENT.toReversed(), new Date(t.world.broker.now() + leaseMs));
  await client.admin.deleteRule(topic, 'all', '$Default');
  for (const name of ['to', 'replyToSessionId'])
    await t.define('servicebus-rule', {
      name,
      topic,
      subscription: 'all',
      correlationFilter: { [name]: 'x' },
    });
  await t.advance(6);
  await gets(t, client.sdk.createReceiver(topic, 'all', { receiveMode: 'receiveAndDelete' }), 'b a');
}

async function fullQueue(t: Talk): Promise<void> {
  const client = await t.world.connect(serviceBus);
  const name = await t.define('servicebus-queue', {
    name: t.name,
    maxSizeInMegabytes: 1,
    lockDuration: 'PT5M',
  });
  const send = () => client.send(name, [{ body: Buffer.alloc(205_000) }]);
  for (let i = 0; i < 5; i++) await send();
  await refuses('A send to a full queue', send().then(send), /QuotaExceeded/);
  const consumer = await client.consume(name);
  await consumer.ack(await t.take(name, consumer, 5));
  await send();
}

/** A deferred message stays deferred when it is abandoned, and when its lock expires. */
async function deferrals(t: Talk): Promise<void> {
  const client = await t.world.connect(serviceBus);
  const name = await t.create(client);
  const sender = await client.sender(name);
  const receiver = client.sdk.createReceiver(name, MANUAL);
  await sender.sendMessages({ body: 'a' });
  const [first] = await gets(t, receiver, 'a');
  const fetch = async () => (await receiver.receiveDeferredMessages(first!.sequenceNumber!))[0]!;
  await receiver.deferMessage(first!);
  await receiver.abandonMessage(await fetch());
  await fetch();
  await t.advance(6);
  await sender.sendMessages([{ body: 'b' }, { body: 'c' }]);
  await gets(t, receiver, 'b');
  for (const body of words('a b c')) check('A peek', (await receiver.peekMessages(1))[0]?.body, body);
  await receiver.completeMessage(await fetch());
  await refuses('A completed message', fetch(), /MessageNotFound/);
}

export const SERVICE_BUS: readonly Conversation[] = [
  setting(rules, fields('servicebus-subscription rules.correlationFilter.', 'to replyToSessionId')),
  settlements,
  scheduledLifetime,
  sessions,
  setting(laterRules, fields('servicebus-rule correlationFilter.', 'to replyToSessionId')),
  setting(fullQueue, ['servicebus-queue maxSizeInMegabytes']),
  deferrals,
];
