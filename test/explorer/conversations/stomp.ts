import { amqp } from '../../support/uniform-clients/amqp.ts';
import type { Delivery } from '../../support/uniform-clients/client.ts';
import { Inbox } from '../../support/uniform-clients/parts.ts';
import { openStomp } from '../../support/uniform-clients/stomp-session.ts';
import { stomp } from '../../support/uniform-clients/stomp.ts';
import { holds } from './amqp.ts';
import { check, messages, type Conversation, type Talk } from './talk.ts';

async function open(t: Talk) {
  return t.world.connect({
    async connect(endpoint) {
      const { client, lifetime, call } = await openStomp(endpoint, stomp);
      const inbox = new Inbox<Delivery>(lifetime);
      client.onUnhandledMessage = ({ body, headers }) =>
        inbox.add({ body: Buffer.from(body), attributes: headers, id: headers['ack'] });
      return { call, inbox, cut: lifetime.cut };
    },
  });
}

async function ackModes(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const dead = await t.create(client, '-dead');
  const queue = await t.create(client, '', { deadLetter: { name: dead, maxDeliveries: 0 } });
  const { call, inbox } = await open(t);
  for (const [ack, left, rejected] of [
    ['client', 'e f', 'c d'],
    ['client-individual', 'a c e f', 'd'],
    ['auto', '', ''],
  ] as const) {
    await client.send(queue, messages('a b c d e f'));
    await call('SUBSCRIBE', { id: ack, ack, destination: `/amq/queue/${queue}` });
    const got = await t.gets(ack, inbox, 'a b c d e f');
    if (ack !== 'auto') {
      await call('ACK', { id: got[1]!.id });
      await call('NACK', { id: got[3]!.id, requeue: 'false' });
      await call('NACK', { id: got[4]!.id });
      await t.gets('After NACK', inbox, 'e');
      await call('BEGIN', { transaction: ack });
      await call('ACK', { id: got[5]!.id, transaction: ack });
      await call('ABORT', { transaction: ack });
    }
    await call('UNSUBSCRIBE', { id: ack });
    await holds(t, client, queue, left);
    await holds(t, client, dead, rejected);
  }
}

async function durableTopic(t: Talk): Promise<void> {
  const { call, inbox } = await open(t);
  const subscription = {
    id: t.name,
    destination: `/topic/${t.name}.*`,
    durable: 'true',
    'auto-delete': 'false',
    'x-max-length': 2,
  };
  const headers = { note: 'a:b\nc\\d', 'app-id': 'app', timestamp: '7' };
  await call('SUBSCRIBE', subscription);
  await call('UNSUBSCRIBE', { id: t.name });
  for (const key of ['a', 'b', 'c', 'c.d'])
    await call('SEND', { destination: `/topic/${t.name}.${key}`, ...headers }, Buffer.from(key));
  await call('SUBSCRIBE', subscription);
  const [first] = await t.gets('A durable subscription', inbox, 'b c');
  check('Headers', first!.attributes, {
    ...first!.attributes,
    ...headers,
    destination: `/topic/${t.name}.b`,
  });
  await call('UNSUBSCRIBE', subscription);
  // A queue that had stayed would keep this.
  await call('SEND', { destination: `/topic/${t.name}.a` }, Buffer.from('late'));
}

/** A prefetch and a cumulative ACK cover only their own subscription. */
async function twoSubscriptions(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const { call, inbox } = await open(t);
  const got: Delivery[] = [];
  for (const id of ['x', 'y']) {
    await client.send(await t.create(client, id), messages('a b c'));
    await call('SUBSCRIBE', {
      id,
      ack: 'client',
      'prefetch-count': 2,
      destination: `/amq/queue/${t.name}${id}`,
    });
    got.push(...(await t.gets(id, inbox, 'a b')));
  }
  await call('BEGIN', { transaction: 't' });
  await call('ACK', { id: got[3]!.id, transaction: 't' });
  await call('COMMIT', { transaction: 't' });
  await t.gets('After a commit', inbox, 'c');
  for (const [id, left] of Object.entries({ x: 'a b c', y: 'c' })) {
    await call('UNSUBSCRIBE', { id });
    await holds(t, client, t.name + id, left);
  }
}

export const STOMP: readonly Conversation[] = [ackModes, durableTopic, twoSubscriptions];
