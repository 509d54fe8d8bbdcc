import { setImmediate as nextTurn } from 'node:timers/promises';
import rhea from 'rhea';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { encode, type Amqp10Delivery } from '../../support/uniform-clients/amqp10-peer.ts';
import { amqp10, amqp10Anonymous } from '../../support/uniform-clients/amqp10.ts';
import { isSince } from '../model/rabbitmq.ts';
import { declare, holds } from './amqp.ts';
import { check, messages, type Conversation, type Talk } from './talk.ts';

async function outcomes(t: Talk): Promise<void> {
  const old = await t.world.connect(amqp);
  const client = await t.world.connect(amqp10Anonymous);
  const dead = await t.create(old, '-dead');
  const queue = await declare(t, old, '', {
    deadLetterExchange: '',
    deadLetterRoutingKey: dead,
    arguments: { 'x-queue-type': 'quorum' },
  });
  const consumer = await client.consume(queue);
  await client.send(queue, messages('a'));
  const next = async (count: number) => {
    const [got] = (await t.gets('A returned message', consumer, 'a')) as Amqp10Delivery[];
    check('The delivery count', got!.deliveryCount, count);
    await nextTurn();
    return got!.transfer;
  };
  // From 4.0 a quorum queue has a delivery limit, towards which every return counts until 4.3.
  const each = Number(isSince(t.world.model, 4.0) && !isSince(t.world.model, 4.3));
  (await next(0)).release();
  (await next(each)).modified({ delivery_failed: false });
  (await next(2 * each)).modified({ delivery_failed: true, message_annotations: { 'x-note': 'v' } });
  (await next(2 * each + 1)).modified({ undeliverable_here: true });
  check('An annotation', (await holds(t, old, dead, 'a'))[0]!.attributes['x-note'], 'v');
}

async function properties(t: Talk): Promise<void> {
  const old = await t.world.connect(amqp);
  const { peer } = await t.world.connect(amqp10);
  const queue = await t.create(old);
  const more = { creation_time: new Date(7000), group_id: 'group', message_annotations: { 'x-note': 'v' } };
  await peer.send(
    await peer.sender(`/queues/${queue}`),
    encode({ body: 'a', priority: 7, replyTo: 'replies' }, more),
  );
  const { timestamp, appId, deliveryMode, priority, replyTo, headers } = (await holds(t, old, queue, 'a'))[0]!
    .raw.properties;
  check(
    'Properties',
    [timestamp, appId, deliveryMode, priority, replyTo, headers?.['x-note']],
    [7, 'group', 2, 7, 'replies', 'v'],
  );
}

async function streamFilters(t: Talk): Promise<void> {
  const old = await t.world.connect(amqp);
  const client = await t.world.connect(amqp10);
  const stream = await declare(t, old, '', { arguments: { 'x-queue-type': 'stream' } });
  await client.send(
    stream,
    ['red', 'reddish', 'dark-red', 'blue'].map((body, n) => ({
      body,
      subject: body,
      attributes: { colour: body, n },
    })),
  );
  const filters = [
    ['sql', "n >= 1 AND colour <> 'dark-red'", 'reddish blue'],
    ['sql', "n < 1 OR colour LIKE '%-r_d'", 'red dark-red'],
    ['sql', "colour NOT IN ('red', 'dark-red') AND missing IS NULL", 'reddish blue'],
    ['application-properties', { colour: '&s:red' }, 'red dark-red'],
    ['application-properties', { colour: '&p:red', n: rhea.types.wrap_int(1) }, 'reddish'],
  ] as const;
  for (const [type, value, text] of filters) {
    const filter = {
      'rabbitmq:stream-offset-spec': rhea.types.wrap_described('first', 'rabbitmq:stream-offset-spec'),
      [type === 'sql' ? 'sql-filter' : `amqp:${type}-filter`]: rhea.types.wrap_described(
        value,
        `amqp:${type}-filter`,
      ),
    };
    await t.gets(
      JSON.stringify(value),
      await client.peer.consume({ address: `/queues/${stream}`, filter }, 10, nextTurn),
      text,
    );
  }
  await client.close();
}

export const AMQP10: readonly Conversation[] = [outcomes, properties, streamFilters];
