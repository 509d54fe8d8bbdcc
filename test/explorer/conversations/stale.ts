/*
 * A handle, a lock or an epoch that has been replaced must no longer have any effect. Only the handle of a standard SQS queue still changes
 * the visibility timeout, as on AWS.
 */
import { requestsTo } from '../../support/uniform-clients/kafka-requests.ts';
import { kafka } from '../../support/uniform-clients/kafka.ts';
import { native } from '../../support/uniform-clients/native.ts';
import { pubSub, subscriptionOf } from '../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../support/uniform-clients/service-bus.ts';
import { sqs } from '../../support/uniform-clients/sqs.ts';
import { MINUTE_MS } from '../script.ts';
import { consume } from './native.ts';
import { gets, MANUAL } from './service-bus.ts';
import { check, messages, refuses, type Conversation, type Talk } from './talk.ts';

const leaseMs = 5 * MINUTE_MS;

async function receiptHandles(t: Talk): Promise<void> {
  const client = await t.world.connect(sqs);
  for (const suffix of ['', '.fifo']) {
    const name = await t.create(client, suffix, { leaseMs });
    const consumer = await client.consume(name);
    await client.send(name, messages('a'));
    const first = await t.gets(name, consumer, 'a');
    await t.advance(6);
    await t.gets('After the visibility timeout', consumer, 'a');
    await Promise.allSettled([consumer.release(first)]);
    await t.gets('After a stale release', consumer, suffix ? '' : 'a');
    await Promise.allSettled([consumer.postpone!(first, 2 * leaseMs), consumer.ack(first)]);
    await t.advance(6);
    if (!suffix) {
      await t.gets('After a stale extension', consumer, '');
      await t.advance(6);
    }
    const third = await t.gets('After a stale deletion', consumer, 'a');
    await t.advance(6);
    await Promise.allSettled([consumer.ack(third)]);
    await t.drains('After a late deletion', consumer, suffix ? 'a' : '');
    await client.remove(name);
    await client.create(name, { leaseMs });
    await client.send(name, messages('b'));
    await t.gets('A new queue', consumer, 'b');
    await Promise.allSettled([consumer.ack(first)]);
    await t.advance(6);
    await t.drains("After a deletion with the former queue's handle", consumer, 'b');
  }
}

async function lateDeletion(t: Talk): Promise<void> {
  const client = await t.world.connect(sqs);
  const dead = await t.create(client, '-dead', { leaseMs });
  const name = await t.create(client, '', { leaseMs, deadLetter: { name: dead, maxDeliveries: 1 } });
  const consumer = await client.consume(name);
  await client.send(name, messages('a b'));
  const got = await t.gets(name, consumer, 'a b');
  await t.advance(6);
  await t.world.until('two dead letters', async () => (await t.count(`sqs.${dead}`)) === 2);
  await consumer.ack(got.slice(1));
  await t.drains('Dead letters', await client.consume(dead), 'a');
}

async function ackIds(t: Talk): Promise<void> {
  const client = await t.world.connect(pubSub);
  for (const enableExactlyOnceDelivery of [false, true]) {
    const name = `${t.name}-${enableExactlyOnceDelivery}`;
    await t.define('pubsub-topic', { name });
    await t.define('pubsub-subscription', {
      name,
      topic: name,
      ackDeadlineSeconds: 300,
      enableExactlyOnceDelivery,
    });
    const consumer = await client.consume(name, { prefetch: 0 });
    await client.send(name, messages('a'));
    const first = await t.gets(name, consumer, 'a');
    await t.advance(6);
    if (enableExactlyOnceDelivery)
      await refuses('A late acknowledgement', consumer.ack(first), /FAILED_PRECONDITION/);
    const second = await t.gets('After the deadline', consumer, 'a');
    await Promise.allSettled([consumer.release(first)]);
    await t.gets('After a stale nack', consumer, '');
    await client.subscriber.seek({ subscription: subscriptionOf(name), time: { seconds: 1 } });
    await Promise.allSettled([consumer.ack(second)]);
    await t.drains('After an acknowledgement from before a seek', consumer, 'a');
  }
}

async function messageLocks(t: Talk): Promise<void> {
  const client = await t.world.connect(serviceBus);
  const name = await t.create(client);
  await (await client.sender(name)).sendMessages({ body: 'a' });
  const receiver = client.sdk.createReceiver(name, MANUAL);
  let [held] = await gets(t, receiver, 'a');
  for (const call of [
    'completeMessage',
    'abandonMessage',
    'deadLetterMessage',
    'deferMessage',
    'renewMessageLock',
  ] as const) {
    const stale = held!;
    await t.advance(6);
    [held] = await gets(t, receiver, 'a');
    await refuses(call, receiver[call](stale), /MessageLockLost/);
  }
  check('The delivery count', held!.deliveryCount, 5);
  await t.advance(6);
  await refuses('A late completion', receiver.completeMessage(held!), /MessageLockLost/);
  await gets(t, receiver, 'a');
}

async function sessionLocks(t: Talk): Promise<void> {
  const client = await t.world.connect(serviceBus);
  const rival = await t.world.connect(serviceBus);
  const name = await t.create(client, '', { settings: { requiresSession: true } });
  await (await client.sender(name)).sendMessages(['a', 'b'].map((body) => ({ body, sessionId: 's' })));
  const first = await client.sdk.acceptSession(name, 's', MANUAL);
  const [a] = await gets(t, first, 'a b');
  for (let i = 0; i < 2; i++) {
    await t.advance(3);
    await first.renewSessionLock();
  }
  await refuses('A locked session', rival.sdk.acceptSession(name, 's', MANUAL), /SessionCannotBeLocked/);
  await first.completeMessage(a!);
  await t.advance(6);
  const second = await rival.sdk.acceptSession(name, 's', MANUAL);
  await Promise.allSettled([first.setSessionState('stale')]);
  await first.close();
  check('The state after a stale change', (await second.getSessionState()) ?? undefined, undefined);
  check('An expired lock counts', (await gets(t, second, 'b'))[0]!.deliveryCount, 1);
  await second.close();
  const third = await rival.sdk.acceptSession(name, 's', MANUAL);
  check('A closed session does not count', (await gets(t, third, 'b'))[0]!.deliveryCount, 1);
}

async function nativeTransactions(t: Talk): Promise<void> {
  const client = await t.world.connect(native);
  const name = await t.create(client);
  const consumer = await consume(t, client, name);
  await client.send(name, messages('a'));
  const first = await t.gets(name, consumer, 'a');
  await client.send(name, messages('b'));
  await consumer.release(first);
  const second = await t.gets('A nack goes to the tail', consumer, 'b a');
  await Promise.allSettled([consumer.ack(first)]);
  await consumer.release(second);
  await t.drains('After a stale acknowledgement', consumer, 'a b');
}

async function fencedProducers(t: Talk): Promise<void> {
  const client = await t.world.connect(kafka);
  const topic = await t.create(client);
  const first = await client.begin(topic);
  await first.send(topic, messages('fenced'));
  const second = await client.begin(topic);
  await second.send(topic, messages('a'));
  await refuses('A fenced send', first.send(topic, messages('late')), /epoch|fenced/i);
  await refuses('A fenced abort', first.rollback(), /epoch|fenced/i);
  await second.commit();
  await t.gets(topic, await client.consume(topic), 'a');
}

async function generations(t: Talk): Promise<void> {
  const client = await t.world.connect(kafka);
  const name = await t.create(client);
  const send = await requestsTo(client, name, 'coordinator');
  const groupId = name;
  const join = async (id: string) => {
    const { memberId, generationId } = await send('JoinGroup', 3, {
      groupId,
      memberId: id,
      sessionTimeoutMs: leaseMs,
      rebalanceTimeoutMs: leaseMs,
      protocolType: 'test',
      protocols: [{ name: 'test' }],
    });
    await send('SyncGroup', 3, { groupId, memberId, generationId });
    return { groupId, memberId, generationIdOrMemberEpoch: generationId };
  };
  const commit = (member: object, committedOffset: number) =>
    send('OffsetCommit', 8, {
      ...member,
      topics: [{ name, partitions: [{ partitionIndex: 0, committedOffset }] }],
    });
  const stored = async () =>
    (await send('OffsetFetch', 5, { groupId, topics: [{ name, partitionIndexes: [0] }] })).topics[0]!
      .partitions[0]!.committedOffset;
  const first = await join('');
  const second = await join(first.memberId);
  for (const offset of [5, 0]) await commit(second, offset);
  await refuses('An old generation', commit(first, 7), /ILLEGAL_GENERATION/);
  await refuses('A commit from outside', commit({ groupId }, 8), /UNKNOWN_MEMBER_ID/);
  await send('LeaveGroup', 1, { groupId, memberId: second.memberId });
  await refuses('A former member', commit(second, 9), /UNKNOWN_MEMBER_ID/);
  check('The offset', await stored(), 0);
  await client.remove(name);
  await client.create(name);
  check('The offset in a new topic', await stored(), -1);
}

export const STALE: readonly Conversation[] = [
  receiptHandles,
  lateDeletion,
  ackIds,
  messageLocks,
  sessionLocks,
  nativeTransactions,
  fencedProducers,
  generations,
];
