import { pubSub, subscriptionOf } from '../../rig/clients/pubsub.js';
import { MINUTE_MS } from '../script.js';
import { messages, type Conversation, type Talk } from './talk.js';

const FILTERS = {
  'attributes.v != "ab"': 'abc cab empty none',
  'attributes.v = ""': 'empty',
  '-attributes:v': 'none',
  'NOT hasPrefix(attributes.v, "ab")': 'cab empty none',
  'hasPrefix(attributes.v, "")': 'ab abc cab empty',
  'NOT attributes.v = "ab" AND (attributes.v = "cab" OR hasPrefix(attributes.v, "a"))': 'abc cab',
};

async function open(t: Talk) {
  const client = await t.world.connect(pubSub);
  const topic = subscriptionOf(await t.create(client)).replace('/subscriptions/', '/topics/');
  const subscribe = async (suffix: string, settings: object) => {
    const name = subscriptionOf(t.name + suffix);
    await client.subscriber.createSubscription({ name, topic, ackDeadlineSeconds: 300, ...settings });
    t.atEnd(() => client.subscriber.deleteSubscription({ subscription: name }));
    return client.consume(t.name + suffix, { prefetch: 0 });
  };
  return { client, subscribe };
}

async function filters(t: Talk): Promise<void> {
  const { client, subscribe } = await open(t);
  const consumers = await Promise.all(
    Object.keys(FILTERS).map((filter, i) => subscribe(`-${i}`, { filter })),
  );
  await client.send(t.name, [
    ...['ab', 'abc', 'cab', ''].map((v) => ({ body: v || 'empty', attributes: { v } })),
    { body: 'none' },
  ]);
  for (const [i, [filter, text]] of Object.entries(FILTERS).entries())
    await t.drains(filter, consumers[i]!, text);
}

async function seekToTime(t: Talk): Promise<void> {
  const { client, subscribe } = await open(t);
  const keeping = await subscribe('-keeping', { retainAckedMessages: true, filter: 'NOT attributes:v' });
  const plain = await subscribe('-plain', {});
  await client.send(t.name, messages('a'));
  const time = { seconds: Math.floor((t.world.broker.now() + 5 * MINUTE_MS) / 1000) };
  await t.advance(10);
  await client.send(t.name, [{ body: 'b' }, { body: 'c', attributes: { v: 'v' } }]);
  await t.drains('Before a seek', keeping, 'a b');
  for (const suffix of ['-keeping', '-plain'])
    await client.subscriber.seek({ subscription: subscriptionOf(t.name + suffix), time });
  await t.drains('After a seek back', keeping, 'b');
  await t.drains('After a seek forward', plain, 'b c');
}

export const PUBSUB: readonly Conversation[] = [filters, seekToTime];
