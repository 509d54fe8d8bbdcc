/* What a dead letter says about its past, and which answers of an endpoint make one. */
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { arnOf } from '../../support/uniform-clients/aws.ts';
import { eventBridge } from '../../support/uniform-clients/eventbridge.ts';
import { native } from '../../support/uniform-clients/native.ts';
import { pubSub } from '../../support/uniform-clients/pubsub.ts';
import { sns } from '../../support/uniform-clients/sns.ts';
import { sqs } from '../../support/uniform-clients/sqs.ts';
import { confirmSubscription } from '../clients/aws.ts';
import { MINUTE_MS } from '../script.ts';
import { declare, holds } from './amqp.ts';
import { check, contains, messages, type Conversation, type Talk } from './talk.ts';

const leaseMs = 5 * MINUTE_MS;

async function inSqs(t: Talk): Promise<void> {
  const client = await t.world.connect(sqs);
  for (const suffix of ['', '.fifo']) {
    const dead = await t.create(client, `-dead${suffix}`, { leaseMs });
    const name = await t.create(client, suffix, { leaseMs, deadLetter: { name: dead, maxDeliveries: 1 } });
    await client.send(name, messages('a', { key: 'k' }));
    const [first] = await t.gets(name, await client.consume(name), 'a');
    await t.advance(6);
    const [letter] = await t.drains(dead, await client.consume(dead), 'a');
    contains(dead, letter, { id: first!.id, key: 'k', deliveryCount: 1 });
    contains(dead, letter!.raw.Attributes, {
      DeadLetterQueueSourceArn: arnOf('sqs', name),
      ...(suffix && { MessageDeduplicationId: first!.id }),
    });
  }
}

async function inPubSub(t: Talk): Promise<void> {
  const client = await t.world.connect(pubSub);
  const dead = await t.create(client, '-dead', { leaseMs });
  const name = await t.create(client, '', {
    leaseMs,
    isOrdered: true,
    deadLetter: { name: dead, maxDeliveries: 6 },
  });
  const consumer = await client.consume(name, { prefetch: 0 });
  await client.send(name, messages('a b', { key: 'k' }));
  for (let i = 0; i < 6; i++) await consumer.release((await t.gets(name, consumer, 'a b')).slice(0, 1));
  contains('The message behind it', (await t.drains(name, consumer, 'b'))[0], { deliveryCount: 0 });
  const [letter] = await t.drains(dead, await client.consume(dead, { prefetch: 0 }), 'a');
  contains(dead, letter!.attributes, {
    CloudPubSubDeadLetterSourceDeliveryCount: '6',
    CloudPubSubDeadLetterSourceSubscriptionProject: 'polymq',
  });
}

async function inNative(t: Talk): Promise<void> {
  const client = await t.world.connect(native);
  const name = await t.create(client);
  const dead = await t.create(client, '-dead');
  const consumer = await client.consume(name);
  await client.send(name, messages('a', { deadLetter: { name: dead, maxDeliveries: 1 } }));
  const got = await t.gets(name, consumer, 'a');
  await consumer.release(got);
  const [letter] = (await client.native.receive(dead, { waitSeconds: 30 })).Messages;
  check('Its id', letter?.MessageID, got[0]!.id);
  contains(dead, letter!.Attributes, { ReRouted: true, ReRoutedFromQueue: name });
}

async function inAmqp(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const dead = await t.create(client, '-dead');
  const queue = await declare(t, client, '', { deadLetterExchange: 'amq.direct' });
  await client.channel.bindQueue(queue, 'amq.fanout', '');
  await client.channel.bindQueue(dead, 'amq.direct', 'copy');
  await client.send(
    '/exchanges/amq.fanout',
    messages('a', { key: 'k', ttlMs: leaseMs, attributes: { CC: ['copy'] } }),
  );
  await t.advance(6);
  const { attributes, key } = (await holds(t, client, dead, 'a'))[0]!;
  check(dead, [key, attributes['x-first-death-exchange']], ['k', 'amq.fanout']);
  contains(dead, (attributes['x-death'] as object[])[0], {
    exchange: 'amq.fanout',
    'routing-keys': ['k', 'copy'],
    'original-expiration': String(leaseMs),
  });
}

/** An endpoint that answers 429 once gets the message again. After a 404 it is dead-lettered, which retries would delay for hours. */
async function statuses(t: Talk): Promise<void> {
  const topics = await t.world.connect(sns);
  const { webhooks, broker } = t.world;
  const dead = await t.create(topics, '-dead', { leaseMs });
  const bus = await t.define('eventbridge-bus', { name: t.name });
  const topic = await t.define('sns-topic', { name: t.name });
  const failing = (name: string, status: number): Promise<string> => {
    webhooks.failures.set(name, status === 429 ? 1 : Infinity);
    webhooks.statuses.set(name, status);
    return t.urlOf(name);
  };
  for (const [status, seconds] of [
    [404, 3600],
    [429, 1],
  ] as const) {
    const name = `${t.name}-${status}`;
    await t.define('eventbridge-destination', {
      name,
      url: await failing(`rule${status}`, status),
      auth: { apiKey: { name: 'key', value: 'secret' } },
    });
    await t.define('eventbridge-rule', {
      name,
      bus,
      pattern: { source: ['rig'] },
      targets: [{ apiDestination: name, deadLetterQueue: dead, inputPath: '$.detail' }],
    });
    await broker.api('POST', '/resources/sns-subscription', {
      topic,
      url: await failing(`topic${status}`, status),
      attributes: {
        RawMessageDelivery: true,
        RedrivePolicy: { deadLetterTargetArn: arnOf('sqs', dead) },
        DeliveryPolicy: {
          healthyRetryPolicy: { numRetries: 1, minDelayTarget: seconds, maxDelayTarget: seconds },
        },
      },
    });
    await confirmSubscription(t.world, { name: `topic${status}`, from: topic });
  }
  const consumer = await topics.consume(dead);
  await (await t.world.connect(eventBridge)).put(bus, ['{}']);
  const [letter] = await t.drains("A rule's dead letter", consumer, '{}');
  contains(dead, letter!.attributes, {
    ERROR_CODE: 'ERROR_FROM_TARGET',
    RULE_ARN: arnOf('events', `rule/${bus}/${t.name}-404`),
  });
  await topics.send(topic, messages('a'));
  await t.drains("A subscription's dead letter", consumer, 'a');
  await t.advance(1);
  for (const name of ['rule429', 'topic429']) await t.requests(name, 1);
}

export const DEAD_LETTERS: readonly Conversation[] = [inSqs, inPubSub, inNative, inAmqp, statuses];
