/* Enough messages to fill the memory, the pages of a log's index, a route's batch and a chunk of the message table. */
import { amqp } from '../../support/uniform-clients/amqp.ts';
import type { Client, Consumer, Delivery } from '../../support/uniform-clients/client.ts';
import { requestsTo } from '../../support/uniform-clients/kafka-requests.ts';
import { kafka } from '../../support/uniform-clients/kafka.ts';
import { native } from '../../support/uniform-clients/native.ts';
import { pubSub, subscriptionOf } from '../../support/uniform-clients/pubsub.ts';
import { Violation } from '../compare.ts';
import { declare, holds } from './amqp.ts';
import { tell, type Story } from './stories.ts';
import { check, messages, type Conversation, type Talk } from './talk.ts';

/** Indexes then move into pages at 1,820 events, and keep at most 227 of them in memory. */
const MEMORY_BYTES = 512 * 1024;
const PAGED_EVENTS = 240;
const SEND_MAX = 200;
/** A chunk has 16,384 slots. */
const TABLE_MESSAGES = 16_600;

const range = (from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, i) => String(from + i));

async function fill(client: Pick<Client, 'send'>, name: string, texts: readonly string[]): Promise<void> {
  for (let at = 0; at < texts.length; at += SEND_MAX)
    await client.send(
      name,
      texts.slice(at, at + SEND_MAX).map((body) => ({ body })),
    );
}

/** Reads and acknowledges exactly these bodies, in order. */
async function reads(t: Talk, what: string, from: Consumer, expected: readonly string[]): Promise<void> {
  let at = 0;
  await t.world.untilNo(async () => {
    for (let got: Delivery[]; at < expected.length && (got = await from.take(1000, 0)).length > 0;) {
      for (const { body } of got) check(what, String(body), expected[at++]);
      await from.ack(got);
    }
    return at < expected.length
      ? new Violation('lost', `${what}: ${expected[at]!} did not arrive`)
      : undefined;
  });
}

/** Transient messages raise the alarm. Nothing that was refused is stored, and consuming ends the alarm. */
async function* memoryAlarm(t: Talk): Story {
  const reader = await t.world.connect(amqp);
  const sender = await t.world.connect(amqp);
  const other = await t.world.connect(native);
  const queue = await declare(t, reader, '', { durable: false });
  const taken: string[] = [];
  await other.create(t.name);
  await sender.send(queue, [{ body: 'a'.repeat(MEMORY_BYTES) }]);
  await t.world.until('a refusal', () =>
    other
      .send(t.name, messages(String(taken.length)))
      .then(() => taken.push(String(taken.length)) < 0, native.isRetryable),
  );
  let isBlocked = false;
  sender.connection.on('blocked', () => (isBlocked = true)).on('unblocked', () => (isBlocked = false));
  const blocked = Promise.allSettled([sender.send(queue, messages('b c'))]);
  await t.world.until('a blocked publisher', () => isBlocked);
  await reader.channel.get(queue, { noAck: true });
  await holds(t, reader, queue, 'b c');
  check('A blocked publish', (await blocked)[0].status, 'fulfilled');
  await other.send(t.name, messages('end'));
  yield;
  await reads(t, 'Confirmed messages', await (await t.world.connect(native)).consume(t.name), [
    ...taken,
    'end',
  ]);
}

async function* pagedPartition(t: Talk): Story {
  let client = await t.world.connect(kafka);
  const name = await t.create(client);
  const start = Math.floor(t.world.broker.now());
  const aborted = await client.begin();
  // Each record's body is its offset.
  const kept: string[] = [];
  for (let offset = 0; offset < 2 * PAGED_EVENTS; offset += 2) {
    const texts = range(offset, offset + 2);
    const batch = texts.map((body) => ({ body, record: { timestamp: String(start + Number(body)) } }));
    if (offset === 20) await aborted.send(name, batch);
    else if (offset === 400) await aborted.send(name, batch.slice(1)).then(() => aborted.rollback());
    else await client.send(name, batch).then(() => kept.push(...texts));
  }
  for (const first of [0, 101]) {
    yield;
    client = await t.world.connect(kafka);
    check('The first offset', await client.cluster.firstOffsets(name), [first]);
    for (const from of [first, 201, 400, 2 * PAGED_EVENTS - 1])
      await reads(
        t,
        `From ${from}`,
        await client.consume(name, { from }),
        kept.filter((one) => Number(one) >= from),
      );
    const send = await requestsTo(client, name, 0);
    for (const offset of [150, 151]) {
      const { topics } = await send('ListOffsets', 1, {
        replicaId: -1,
        topics: [{ name, partitions: [{ partitionIndex: 0, timestamp: start + offset }] }],
      });
      check('An offset by time', topics[0]!.partitions[0]!.offset, offset);
    }
    await send('DeleteRecords', 1, { topics: [{ name, partitions: [{ partitionIndex: 0, offset: 101 }] }] });
  }
}

async function* pagedTopic(t: Talk): Story {
  const { name } = t;
  let client = await t.world.connect(pubSub);
  await t.define('pubsub-topic', { name });
  await t.define('pubsub-subscription', {
    name,
    topic: name,
    ackDeadlineSeconds: 300,
    retainAckedMessages: true,
  });
  await fill(client, name, range(0, 100));
  const time = { seconds: Math.floor(t.world.broker.now() / 1000) + 300 };
  await t.advance(10);
  await fill(client, name, range(100, PAGED_EVENTS));
  await reads(t, name, await client.consume(name, { prefetch: 0 }), range(0, PAGED_EVENTS));
  yield;
  await (await t.world.connect(pubSub)).subscriber.seek({ subscription: subscriptionOf(name), time });
  yield;
  client = await t.world.connect(pubSub);
  await reads(t, 'After a seek', await client.consume(name, { prefetch: 0 }), range(100, PAGED_EVENTS));
}

/** It comes last, and its events make the broker write the pages of all three logs. */
async function* pagedStream(t: Talk): Story {
  let client = await t.world.connect(amqp);
  const name = await declare(t, client, '', { arguments: { 'x-queue-type': 'stream', 'x-max-age': '15m' } });
  const readsFrom = async (from: number, expected: string[]): Promise<void> => {
    const consumer = await client.consume(name, { from, prefetch: 1000 });
    await reads(t, `From ${from}`, consumer, expected);
    await consumer.stop!();
  };
  await fill(client, name, range(0, 1000));
  await t.advance(10);
  await fill(client, name, range(1000, 2000));
  await t.world.until('the first page', () => t.world.broker.hasLogged('indexes of long logs'));
  await readsFrom(0, range(0, 2000));
  yield;
  client = await t.world.connect(amqp);
  await fill(client, name, range(2000, 2600));
  await t.define('route', {
    name,
    from: amqp.channelOf(name),
    to: await t.create(await t.world.connect(native)),
    start: 'first',
  });
  await reads(t, 'A route', await (await t.world.connect(native)).consume(name), range(0, 2600));
  await readsFrom(1999, range(1999, 2600));
  yield;
  client = await t.world.connect(amqp);
  await t.world.until('retention', async () => (await client.channel.checkQueue(name)).messageCount <= 1600);
  await readsFrom(0, range(1000, 2600));
}

function littleMemory(t: Talk): Promise<void> {
  return tell(t, { store: { memoryMaxBytes: MEMORY_BYTES } }, [
    memoryAlarm,
    pagedPartition,
    pagedTopic,
    pagedStream,
  ]);
}

/** The second kill comes while the route moves the backlog. */
export async function* longQueue(t: Talk): Story {
  const client = await t.world.connect(native);
  const to = await t.create(client, '-to');
  await fill(client, t.name, range(0, TABLE_MESSAGES));
  yield;
  await t.define('route', { name: t.name, from: t.name, to });
  yield;
  await reads(
    t,
    'A routed backlog',
    await (await t.world.connect(native)).consume(to),
    range(0, TABLE_MESSAGES),
  );
}

export const VOLUME: readonly Conversation[] = [littleMemory];
