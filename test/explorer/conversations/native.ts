import type { Client, Consumer } from '../../support/uniform-clients/client.ts';
import { eventsStore, native } from '../../support/uniform-clients/native.ts';
import { Downstream } from '../../support/protocol-helpers/native-shapes.ts';
import { countQueues } from '../invariants.ts';
import { MINUTE_MS } from '../script.ts';
import { check, messages, words, type Conversation, type Talk } from './talk.ts';

const START = { first: 2, last: 3, sequence: 4, time: 5, secondsAgo: 6 };
const STREAM = { receive: 1, ack: 2, reject: 3, extend: 4, resend: 5, modify: 6 };

const texts = (got: readonly { readonly Body: Buffer }[]): string =>
  got.map(({ Body }) => Body.toString()).join(' ');

/** A Get waits at least a second at an empty queue, so this consumer looks at the count first. */
export async function consume(t: Talk, client: Client, name: string): Promise<Consumer> {
  const consumer = await client.consume(name);
  return {
    ...consumer,
    take: async (max, waitMs) =>
      (await countQueues(t.world)).get(name)?.ready ? consumer.take(max, waitMs) : [],
  };
}

async function settlements(t: Talk): Promise<void> {
  const client = await t.world.connect(native);
  const name = await t.create(client);
  const other = await t.create(client, '-other');
  await client.send(name, messages('a b c d e f g h i', { attributes: { n: 'v' }, metadata: 'note' }));
  for (const isPeek of [true, false])
    check('A receive', texts((await client.native.receive(name, { max: 2, isPeek })).Messages), 'a b');
  const stream = client.native.downstream();
  check('AutoAck', texts((await stream.get(name, { MaxItems: 1, AutoAck: true })).Messages), 'c');
  for (const type of [Downstream.ackAll, Downstream.nackAll, Downstream.reQueueAll]) {
    const { TransactionId, Messages } = await stream.get(name, { MaxItems: 2 });
    const SequenceRange = [Messages[1]!.Attributes.Sequence];
    await stream.settle(Downstream.reQueueRange, TransactionId, { ReQueueChannel: other, SequenceRange });
    await stream.settle(type, TransactionId, { ReQueueChannel: other });
  }
  await t.drains('Returned messages', await consume(t, client, name), 'f');
  const [moved] = await t.drains('Requeued messages', await consume(t, client, other), 'e g h i');
  check(
    'A requeued message',
    [moved!.attributes, moved!.metadata, moved!.deliveryCount],
    [{ n: 'v' }, 'note', 0],
  );
  await client.send(name, [{ body: 'j' }, { body: 'k', delayMs: 5 * MINUTE_MS }]);
  await client.native.ackAll(name);
  await t.advance(6);
  await t.drains('After AckAll', await consume(t, client, name), '');
}

async function policies(t: Talk): Promise<void> {
  const client = await t.world.connect(native);
  const name = await t.create(client);
  const dead = await t.create(client, '-dead');
  const consumer = await consume(t, client, name);
  const parked = await consume(t, client, dead);
  await client.send(name, [
    { body: 'a', deadLetter: { name: '', maxDeliveries: 1 } },
    { body: 'b', deadLetter: { name: dead, maxDeliveries: 1 }, ttlMs: 5 * MINUTE_MS },
    { body: 'c', deadLetter: { name: dead, maxDeliveries: 2 } },
  ]);
  for (const text of ['a b c', 'c']) await consumer.release(await t.gets('Own limits', consumer, text));
  await parked.release(await t.gets('Dead letters', parked, 'b c'));
  await t.advance(6);
  await t.drains('A dead letter keeps its expiration', parked, 'c');
}

async function startPositions(t: Talk): Promise<void> {
  const client = await t.world.connect(eventsStore);
  const Channel = await t.create(client);
  await client.send(Channel, messages('a b'));
  const time = Math.floor(t.world.broker.now() / 1000) + 300;
  await t.advance(10);
  await client.send(Channel, messages('c d'));
  await t.advance(1);
  const reads = async (ClientID: string, type: number, value: number, text: string): Promise<void> => {
    const subscription = client.native.subscribe({
      Channel,
      ClientID,
      EventsStoreTypeData: type,
      EventsStoreTypeValue: value,
    });
    await t.world.until(`the events of ${ClientID}`, () => subscription.events.length >= words(text).length);
    check(ClientID, texts(subscription.events), text);
    subscription.cancel();
  };
  await reads('last', START.last, 0, 'd');
  await reads('sequence', START.sequence, 2, 'b c d');
  await reads('seconds', START.time, time, 'c d');
  await reads('milliseconds', START.time, time * 1000, 'c d');
  await reads('ago', START.secondsAgo, 400, 'c d');
  await client.send(Channel, messages('e'));
  // A stored position counts, whatever the start type is.
  await reads('last', START.first, 0, 'e');
}

async function liveEvents(t: Talk): Promise<void> {
  const { native: client } = await t.world.connect(native);
  const listen = (filter: string, Group = '') =>
    client.listen({ Channel: `${t.name}.${filter}`, Group }).events;
  const all = [listen('a.*'), listen('a.>'), listen('*.b'), listen('a.*', 'g'), listen('a.*', 'g')];
  const send = (key: string, body: string) =>
    client.sendEvent({ Channel: `${t.name}.${key}`, Body: Buffer.from(body) });
  // A subscription has no answer, so events are sent until each one has got this body.
  const reach = (body: string): Promise<void> =>
    t.world.until('an event for each subscriber', async () => {
      await send('a.b', body);
      return all.every((events) => texts(events).includes(body));
    });
  await reach('!start');
  for (const key of words('a a.b a.c a.b.c c.b')) await send(key, key);
  await reach('!end');
  const got = [...all.slice(0, 3), all.slice(3).flat()].map((events) =>
    words(texts(events))
      .filter((one) => !one.startsWith('!'))
      .sort(),
  );
  check('Wildcards and groups', got, ['a.b a.c', 'a.b a.b.c a.c', 'a.b c.b', 'a.b a.c'].map(words));
}

async function olderStream(t: Talk): Promise<void> {
  const client = await t.world.connect(native);
  const name = await t.create(client);
  const other = await t.create(client, '-other');
  const consumer = await consume(t, client, name);
  const ClientID = client.native.clientId;
  for (const action of ['ack', 'reject', 'resend', 'modify', 'extend'] as const) {
    await client.send(name, messages(action));
    const stream = client.native.streamQueueMessage();
    const { Message } = await stream.request({
      ClientID,
      StreamRequestTypeData: STREAM.receive,
      Channel: name,
      VisibilitySeconds: 300,
      WaitTimeSeconds: 30,
    });
    await stream.request({
      ClientID,
      StreamRequestTypeData: STREAM[action],
      RefSequence: Message!.Attributes.Sequence,
      Channel: action === 'resend' ? other : name,
      VisibilitySeconds: 900,
      ModifiedMessage: { ClientID, Channel: other, Body: Buffer.from('modified') },
    });
    await t.advance(6);
    await t.drains(action, consumer, action === 'reject' ? action : '');
  }
  await t.advance(10);
  await t.drains('After the longer visibility', consumer, 'extend');
  await t.drains(other, await consume(t, client, other), 'resend modified');
}

async function queries(t: Talk): Promise<void> {
  const { native: client } = await t.world.connect(native);
  const Channel = t.name;
  const { events } = client.serve({ Channel });
  // A subscription has no answer.
  await t.world.until('a responder', () =>
    client.ask({ Channel, Metadata: 'probe', Timeout: 10 }).then(Boolean, () => events.length > 0),
  );
  const asks = async (CacheKey: string, Metadata: string, expected: string): Promise<void> => {
    let answer: unknown;
    client.ask({ Channel, Metadata, Tags: { n: 'v' }, CacheKey, CacheTTL: 600, Timeout: 5 * MINUTE_MS }).then(
      (one) => (answer = [one.Metadata, one.Tags]),
      (error: unknown) => (answer = error),
    );
    await t.world.until('an answer', async () => {
      for (const one of events.splice(0))
        await client.respond(one, {
          Metadata: one.Metadata,
          Tags: one.Tags,
          Executed: Metadata !== 'failed',
        });
      return answer !== undefined;
    });
    check('An answer', answer, [expected, { n: 'v' }]);
  };
  await asks('k1', 'failed', 'failed');
  await asks('k1', 'a', 'a');
  await asks('k2', 'b', 'b');
  await t.advance(5);
  await asks('k1', 'c', 'a');
  await t.advance(6);
  await asks('k1', 'd', 'd');
}

export const NATIVE: readonly Conversation[] = [
  settlements,
  policies,
  startPositions,
  liveEvents,
  olderStream,
  queries,
];
