import { ServiceBusAdministrationClient, type CreateQueueOptions } from '@azure/service-bus';
import { describe, expect, it } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { of } from '../../../src/transport/amqp10/types/value.ts';
import { startServer } from '../../support/broker/server.ts';
import { startStrictServer } from '../../support/broker/strict.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { Namespace } from './namespace.ts';
import { resultOf, text, WirePeer } from './wire-peer.ts';
import { BATCH, batchOf } from './wire-steps.ts';

type Declared = NonNullable<NonNullable<ConfigOverrides['connectors']>['serviceBus']>;

const BAD_REQUEST = { statusCode: 400 };
const OVER_QUOTA = { statusCode: 403 };
const TOO_LARGE = { code: 'MessageSizeExceeded' };
const saying = (part: string) => ({ message: expect.stringContaining(part) });
const times = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));

/** Rejects with the result unless it is the expected one. */
async function succeeding(result: Promise<unknown>, expected: unknown): Promise<void> {
  const actual = await result;
  if (actual !== expected) throw new Error(String(actual));
}

describe.each([true, false])('with strict mode %s', (isStrict) => {
  async function start(serviceBus: Declared = {}, morePoints = '') {
    const points = isStrict ? `servicebus-partitioned-entities,servicebus-batch-deletion${morePoints}` : '';
    const config = { testApi: { enable: true }, strict: { points }, connectors: { serviceBus } };
    const server = await startStrictServer(isStrict, { connectors: ['service-bus'], config });
    const namespace = new Namespace(() => server.running);
    const admin = new ServiceBusAdministrationClient(
      `Endpoint=sb://127.0.0.1:${namespace.port};SharedAccessKeyName=a;SharedAccessKey=b;UseDevelopmentEmulator=true`,
      { retryOptions: { maxRetries: 0 } },
    );
    return { ...server, namespace, admin, client: namespace.client() };
  }

  it('checks the settings of an entity', async () => {
    const { admin, expectHit } = await start({
      queues: [{ name: 'q', requiresSession: true }],
      topics: [{ name: 't' }],
    });
    const cases: [string, CreateQueueOptions][] = [
      ['servicebus-session-forwarding', { requiresSession: true, forwardTo: 'q' }],
      ['servicebus-express-duplicates', { enableExpress: true, requiresDuplicateDetection: true }],
      ['servicebus-entity-size', { maxSizeInMegabytes: 256 }],
    ];
    for (const [point, options] of cases)
      await expectHit(point, admin.createQueue(point, options), BAD_REQUEST);
    const subscription = await admin.createSubscription('t', 's', { requiresSession: true });
    const forwarding = admin.updateSubscription({ ...subscription, forwardTo: 'q' });
    await expectHit('servicebus-session-forwarding', forwarding, BAD_REQUEST);
    await admin.updateQueue(
      await admin.createQueue('large', { enablePartitioning: true, maxSizeInMegabytes: 5120 }),
    );
    await admin.createQueue('into-sessions', { forwardTo: 'q' });
  });

  it('accepts the default rule in lower case, as NServiceBus writes it', async () => {
    const { admin, warned } = await start({ topics: [{ name: 't' }] });
    await admin.createSubscription('t', 's', {
      defaultRuleOptions: { name: '$default', filter: { sqlExpression: '1=0' } },
    });
    expect(await admin.getRule('t', 's', '$default')).toMatchObject({ name: '$default' });
    expect(warned).toEqual([]);
  });

  it('counts partitioned entities', async () => {
    const { admin, expectHit } = await start({
      queues: times(100, (i) => ({ name: `q${i}`, enablePartitioning: true })),
    });
    await admin.createTopic('plain');
    await expectHit(
      'servicebus-partitioned-entities',
      admin.createTopic('t', { enablePartitioning: true }),
      OVER_QUOTA,
    );
  });

  it('checks rules', async () => {
    const rules = times(1_000, (i) => ({ name: `r${i}`, sqlFilter: `n = ${i}` }));
    const subscriptions = [
      ...['a', 'b'].map((name) => ({ topic: 't', name, rules })),
      { topic: 't', name: 'c' },
    ];
    const { admin, expectHit } = await start({ topics: [{ name: 't' }], subscriptions });
    const filter = { subject: 'order' };
    const action = (count: number) => ({ sqlExpression: times(count, (i) => `SET p${i} = 1`).join(';') });
    await admin.createRule('t', 'c', 'Shop.Order_placed-1', filter, action(32));
    await expectHit(
      'servicebus-action-statements',
      admin.createRule('t', 'c', 'long', filter, action(33)),
      BAD_REQUEST,
    );
    await expectHit('servicebus-rule-name', admin.createRule('t', 'c', 'Shop+Order', filter), BAD_REQUEST);
    const another = admin.createRule('t', 'c', 'sql', { sqlExpression: 'n < 0' });
    await expectHit('servicebus-topic-filters', another, OVER_QUOTA);
  });

  it('checks the sizes of properties and batches', async () => {
    const { client, namespace, expectHit } = await start({
      queues: [{ name: 'q', maxMessageSizeInKilobytes: 4096 }],
    });
    const sender = client.createSender('q');
    const withProperty = (size: number) => ({
      body: 1,
      applicationProperties: { a: 'x'.repeat(size), b: 'y' },
    });
    await sender.sendMessages(withProperty(32_768));
    await expectHit('servicebus-property-size', sender.sendMessages(withProperty(32_769)), TOO_LARGE);
    const scheduling = sender.scheduleMessages(withProperty(40_000), new Date());
    await (isStrict ? expect(scheduling).rejects.toMatchObject(TOO_LARGE) : scheduling);
    await sender.sendMessages({ body: Buffer.alloc(2_000_000) });
    const peer = await WirePeer.connect(namespace.port);
    const batch = batchOf(times(2, () => text('x'.repeat(600_000))));
    peer.wire.send(await peer.sender('q'), batch, BATCH);
    const sending = peer.wire.next('disposition').then(({ disposition }) => resultOf(disposition.state));
    await expectHit(
      'servicebus-batch-size',
      succeeding(sending, 'accepted'),
      saying('message-size-exceeded'),
    );
  });

  it('checks the keys of messages to partitioned entities', async () => {
    const partitioned = (name: string) => ({
      name,
      enablePartitioning: true,
      requiresDuplicateDetection: name !== 'q',
    });
    const { client, namespace, expectHit } = await start({
      queues: ['q', 'single', 'batch'].map(partitioned),
    });
    const duplicates = 'servicebus-partitioned-duplicates';
    await expectHit(
      duplicates,
      client.createSender('single').sendMessages({ body: 1 }),
      saying('must have either'),
    );
    const sender = client.createSender('batch');
    await sender.sendMessages(['a', 'b'].map((messageId) => ({ body: 1, messageId, partitionKey: 'k' })));
    const distinct = ['c', 'd'].map((messageId) => ({ body: 1, messageId }));
    await expectHit(duplicates, sender.sendMessages(distinct), saying('Batching brokered messages'));

    const peer = await WirePeer.connect(namespace.port);
    const link = await peer.sender('q');
    const send = (key: string, { groupId, transaction }: { groupId?: string; transaction?: Buffer }) => {
      const messageAnnotations = { 'x-opt-partition-key': of.string(key) };
      return peer
        .send(link, text('m', { messageAnnotations, properties: { groupId } }), { transaction })
        .then(resultOf);
    };
    const differing = succeeding(send('k', { groupId: 's' }), 'accepted');
    await expectHit('servicebus-partition-key', differing, saying('amqp:not-allowed'));
    await peer.coordinator();
    const transaction = await peer.declare();
    for (const key of ['k', 'k']) expect(await send(key, { transaction })).toBe('transactional accepted');
    await send('other', { transaction });
    const commit = succeeding(peer.discharge(transaction), 'accepted');
    await expectHit('servicebus-partitioned-transaction', commit, saying('amqp:not-allowed'));
  });

  it('ties a client with cross-entity transactions to its first entity', async () => {
    const subscriptions = [{ topic: 't', name: 's' }];
    const { namespace, expectHit } = await start({
      queues: [{ name: 'q' }],
      topics: [{ name: 't' }],
      subscriptions,
    });
    const plain = await WirePeer.connect(namespace.port);
    await plain.coordinator();
    for (const address of ['q', 't/Subscriptions/s']) await plain.receiver(address);
    const peer = await WirePeer.connect(namespace.port);
    await peer.coordinator({ spansEntities: true });
    for (const address of ['t', 'q']) await peer.sender(address);
    await peer.receiver('t/Subscriptions/s');
    await expectHit('servicebus-cross-entity-receiver', peer.receiver('q'), saying('amqp:not-allowed'));
  });

  it.each([0, 1, 2])('treats a session whose message %d has expired', async (expiring) => {
    const queue = { name: 'q', requiresSession: true, deadLetteringOnMessageExpiration: true };
    const { client, namespace, warned } = await start({ queues: [queue] });
    const sender = client.createSender('q');
    await sender.sendMessages(
      times(3, (body) => ({ body, sessionId: 'a', timeToLive: body === expiring ? 5_000 : 60_000 })),
    );
    await sender.sendMessages({ body: 'other', sessionId: 'b' });
    await namespace.advance(10_000);
    const kept = [0, 1, 2].filter((body) => body !== expiring);
    const left = await client.createReceiver('q').peekMessages(10);
    expect(left.map(({ body }) => body)).toEqual([...(isStrict ? [] : kept), 'other']);
    const dead = await client
      .createReceiver('q', { subQueueType: 'deadLetter' })
      .receiveMessages(isStrict ? 3 : 1);
    expect(dead.map(({ body }) => body)).toEqual([expiring, ...(isStrict ? kept : [])]);
    expect(new Set(dead.map(({ deadLetterReason }) => deadLetterReason))).toEqual(
      new Set(['TTLExpiredException']),
    );
    expect(warned).toEqual(isStrict ? [] : ['servicebus-session-expiry']);
  });

  it('counts dead letters and subscriptions towards the size of an entity', async () => {
    const small = { maxSizeInMegabytes: 1, maxMessageSizeInKilobytes: 1024 };
    const { client, expectHit, warned } = await start(
      {
        queues: [{ name: 'q', ...small }],
        topics: [{ name: 't', ...small }],
        subscriptions: [{ topic: 't', name: 's' }],
      },
      ',-servicebus-entity-size',
    );
    (warned as string[]).length = 0;
    const send = (to: string) => client.createSender(to).sendMessages({ body: Buffer.alloc(600_000) });
    const receiver = client.createReceiver('q');
    for (let i = 0; i < 2; i++) {
      await Promise.all([send('q'), send('t')]);
      await receiver.deadLetterMessage((await receiver.receiveMessages(1))[0]!);
    }
    for (const name of ['q', 't'])
      await expectHit('servicebus-full-entity', send(name), { code: 'QuotaExceeded' });
    const subscriber = client.createReceiver('t', 's');
    await subscriber.completeMessage((await subscriber.receiveMessages(1))[0]!);
    await send('t');
  });

  it.each(['queues', 'topics'])(
    'never lets a scheduled duplicate cancel its original in %s',
    async (kind) => {
      const { client } = await start({
        [kind]: [{ name: 'e', requiresDuplicateDetection: true }],
      });
      const sender = client.createSender('e');
      const schedule = () =>
        sender.scheduleMessages({ messageId: '1', body: 1 }, new Date(Date.now() + 3_600_000));
      const original = await schedule();
      await expect(sender.cancelScheduledMessages(await schedule())).rejects.toMatchObject({
        code: 'MessageNotFound',
      });
      await sender.cancelScheduledMessages(original);
    },
  );

  it('treats a send via a queue to an entity that has been disabled', async () => {
    const { namespace, admin, warned } = await start({ queues: [{ name: 'via' }, { name: 'to' }] });
    const peer = await WirePeer.connect(namespace.port);
    await peer.coordinator();
    const sender = await peer.sender('via', {
      'com.microsoft:transfer-destination-address': of.string('to'),
    });
    const transaction = await peer.declare();
    await peer.send(sender, text('a'), { transaction });
    await admin.updateQueue({ ...(await admin.getQueue('to')), status: 'SendDisabled' });
    if (isStrict) await peer.send(sender, text('b'));
    else expect(await peer.detached()).toBe('com.microsoft:entity-disabled');
    expect(await peer.discharge(transaction)).toBe(isStrict ? 'accepted' : 'com.microsoft:entity-disabled');
    expect(await peer.peek('via/$Transfer/$DeadLetterQueue')).toEqual(isStrict ? ['b', 'a'] : []);
    expect(await peer.peek('to')).toEqual([]);
    expect(warned).toEqual(isStrict ? [] : ['servicebus-send-via-disabled']);
  });

  it('limits peeks, batch deletions and selectors', async () => {
    const { client, namespace, warned, expectHit } = await start({ queues: [{ name: 'q' }] });
    const peer = await WirePeer.connect(namespace.port);
    const selecting = (selector: string) =>
      peer.receiver('q', { filter: { 'jms-selector': of.string(selector) } });
    await selecting("likes = 'between'");
    await expectHit('servicebus-selector-keyword', selecting("a like 'b%'"), saying('amqp:not-allowed'));
    const deletion = peer.manage('q', 'batch-delete-messages', { 'message-count': of.int(501) });
    const deleted = succeeding(
      deletion.then(({ result }) => result),
      204,
    );
    await expectHit('servicebus-batch-deletion', deleted, saying('argument-out-of-range'));
    await client.createSender('q').sendMessages(times(260, (body) => ({ body })));
    expect(await client.createReceiver('q').peekMessages(300)).toHaveLength(isStrict ? 250 : 260);
    expect(warned).toEqual(isStrict ? [] : ['servicebus-peek-count']);
  });
});

it('starts in strict mode with declared entities that it would refuse, if they are stored', async () => {
  const folder = temporaryFolder();
  const serviceBus = {
    queues: [{ name: 'q' }, { name: 'old', requiresSession: true, forwardTo: 'q', maxSizeInMegabytes: 1 }],
    topics: [{ name: 't' }],
    subscriptions: [{ topic: 't', name: 's', rules: [{ name: 'a b' }] }],
  };
  try {
    for (const enable of [false, true]) {
      const config = { strict: { enable }, connectors: { serviceBus } };
      const running = await startServer({
        connectors: ['service-bus'],
        config,
        folder: folder.path,
        alone: true,
      });
      expect(running.phase).toBe('serving');
      await running.stop(0);
    }
  } finally {
    folder.remove();
  }
});
