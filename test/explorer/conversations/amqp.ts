import type { Options } from 'amqplib';
import { amqp, type AmqpClient, type AmqpDelivery } from '../../support/uniform-clients/amqp.ts';
import { check, messages, words, refuses, setting, type Conversation, type Talk } from './talk.ts';

export async function declare(
  t: Talk,
  client: AmqpClient,
  suffix: string,
  options: Options.AssertQueue,
): Promise<string> {
  const { queue } = await client.channel.assertQueue(t.name + suffix, options);
  t.atEnd(() => client.remove(queue));
  return queue;
}

export async function holds(
  t: Talk,
  client: AmqpClient,
  queue: string,
  text: string,
): Promise<AmqpDelivery[]> {
  return (await t.drains(queue, await client.consume(queue, { prefetch: 0 }), text)) as AmqpDelivery[];
}

async function exchange(t: Talk, client: AmqpClient, type: string): Promise<string> {
  const name = `${t.name}-${type}`;
  await client.channel.assertExchange(name, type);
  t.atEnd(() => client.removeExchange(name));
  return name;
}

async function settlements(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const dead = await t.create(client, '-dead');
  const queue = await t.create(client, '', { deadLetter: { name: dead, maxDeliveries: 0 } });
  await client.send(queue, messages('a b c d e f g h i'));
  const consumer = await client.consume(queue, { prefetch: 8 });
  const got = (await t.gets('Prefetch', consumer, 'a b c d e f g h')) as AmqpDelivery[];
  await consumer.stop!();
  await client.channel.purgeQueue(queue);
  client.channel.ack(got[1]!.raw, true);
  client.channel.nack(got[3]!.raw, true, false);
  client.channel.reject(got[6]!.raw, false);
  client.channel.nack(got[5]!.raw, true, true);
  await holds(t, client, dead, 'c d g');
  await holds(t, client, queue, 'e f');
  await client.send(queue, messages('j'));
  await client.channel.get(queue, { noAck: true });
  await client.channel.recover();
  await holds(t, client, queue, 'h');
}

async function copies(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const source = await exchange(t, client, 'direct');
  for (const key of words('to cc bcc none'))
    await client.channel.bindQueue(await t.create(client, key), source, key);
  for (const key of words('to none')) await client.channel.bindQueue(`${t.name}cc`, source, key);
  await client.channel.unbindQueue(`${t.name}cc`, source, 'none');
  await client.channel.unbindQueue(`${t.name}none`, source, 'none');
  const returned: string[] = [];
  client.publisher.on('return', ({ content }: { content: Buffer }) => returned.push(content.toString()));
  client.publisher.publish(source, 'to', Buffer.from('a'), {
    CC: ['cc'],
    BCC: ['bcc'],
    mandatory: true,
    appId: 'app',
    timestamp: 7,
  });
  client.publisher.publish(source, 'none', Buffer.from('b'), { mandatory: true });
  client.publisher.publish(source, 'none', Buffer.from('c'), { CC: ['x', 'cc'] });
  await client.publisher.waitForConfirms();
  check('Returned messages', returned, ['b']);
  for (const [key, text] of Object.entries({ to: 'a', cc: 'a c', none: '' }))
    await holds(t, client, t.name + key, text);
  const { headers, appId, timestamp } = (await holds(t, client, `${t.name}bcc`, 'a'))[0]!.raw.properties;
  check('A blind copy', [headers, appId, timestamp], [{ CC: ['cc'] }, 'app', 7]);
}

async function headerBindings(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const source = await exchange(t, client, 'headers');
  const modes = Object.entries({ all: 'a b', any: 'a b c', 'all-with-x': 'a', 'any-with-x': 'a b c d' });
  const all = { n: 1, s: 'v', 'x-k': 'v' };
  for (const [mode] of modes)
    await client.channel.bindQueue(await t.create(client, mode), source, '', { 'x-match': mode, ...all });
  const sent = { a: all, b: { n: 1, s: 'v' }, c: { n: 1 }, d: { 'x-k': 'v' }, e: { n: 2, s: 'V' } };
  await client.send(
    `/exchanges/${source}`,
    Object.entries(sent).map(([body, attributes]) => ({ body, attributes })),
  );
  for (const [mode, text] of modes) await holds(t, client, t.name + mode, text);
}

async function zeroLimits(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const dead = await t.create(client, '-dead');
  for (const [body, limit] of Object.entries({ ttl: { messageTtl: 0 }, length: { maxLength: 0 }, own: {} })) {
    const queue = await declare(t, client, body, {
      ...limit,
      deadLetterExchange: '',
      deadLetterRoutingKey: dead,
    });
    await client.send(queue, [{ body, ttlMs: body === 'own' ? 0 : undefined }]);
    await t.advance(1);
    const { expiration, headers } = (await holds(t, client, dead, body))[0]!.raw.properties;
    check('A dead letter', [expiration, headers?.['x-death']?.[0]?.['routing-keys']], [undefined, [queue]]);
  }
}

async function consumers(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  for (const isSingle of [false, true]) {
    const queue = await declare(t, client, String(isSingle), {
      arguments: { 'x-single-active-consumer': isSingle },
    });
    const got: number[] = [];
    const join = (priority: number) =>
      client.channel.consume(queue, () => got.push(priority), {
        noAck: true,
        ...(!isSingle && { priority }),
      });
    const tags = [await join(0), await join(1)];
    const first = isSingle ? 0 : 1;
    for (const active of [first, 1 - first]) {
      await client.send(queue, messages('a b c'));
      await t.world.until('three messages', () => got.length >= 3);
      check('The consumer that is served', got.splice(0), [active, active, active]);
      await client.channel.cancel(tags[active]!.consumerTag);
    }
  }
}

async function streamOffsets(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const definition = { arguments: { 'x-queue-type': 'stream', 'x-stream-initial-offset': 100 } };
  const stream = await declare(t, client, '', t.note('amqp-queue', definition));
  await client.send(stream, messages('a b'));
  await t.advance(10);
  await client.send(stream, messages('c'));
  await client.channel.prefetch(10);
  const time = { '!': 'timestamp', value: Math.floor(t.world.broker.now() / 1000) - 300 };
  const starts = [
    [0, 'a b c d'],
    [101, 'b c d'],
    ['last', 'c d'],
    ['next', 'd'],
    [undefined, 'd'],
    ['5m', 'c d'],
    [time, 'c d'],
  ] as const;
  const got = starts.map((): string[] => []);
  for (const [i, [offset]] of starts.entries())
    await client.channel.consume(stream, (one) => got[i]!.push(String(one?.content)), {
      arguments: { 'x-stream-offset': offset },
    });
  await client.send(stream, messages('d'));
  await t.world.until('the last message', () => got.every((one) => one.includes('d')));
  check(
    'Stream offsets',
    got,
    starts.map(([, text]) => words(text)),
  );
}

async function transactions(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const queue = await t.create(client);
  const transaction = await (await t.world.connect(amqp)).begin();
  for (const [i, ending] of (['rollback', 'commit', 'commit', 'rollback', 'commit'] as const).entries()) {
    await transaction.send(queue, messages(String(i)));
    await transaction[ending]();
  }
  await holds(t, client, queue, '1 2 4');
}

async function exclusiveUse(t: Talk): Promise<void> {
  const owner = await t.world.connect(amqp);
  const other = await t.world.connect(amqp);
  const shared = await t.create(other, '-shared');
  const channel = async () => (await other.connection.createChannel()).on('error', () => {});
  await owner.channel.assertQueue(t.name, { exclusive: true });
  await owner.channel.consume(shared, () => {}, { exclusive: true });
  await refuses('An exclusive queue', (await channel()).get(t.name), /405/);
  await refuses(
    'An exclusive consumer',
    (await channel()).consume(shared, () => {}),
    /403/,
  );
  await refuses('A queue in use', (await channel()).deleteQueue(shared, { ifUnused: true }), /406/);
  await other.send(t.name, messages('a'));
  await owner.close();
  await t.world.until(
    'the end of an exclusive queue',
    async () => (await t.count(amqp.channelOf(t.name))) === 0,
  );
}

/** The policy with the highest priority applies, and then the smallest of the limits. */
async function policies(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const { broker } = t.world;
  const queue = await declare(t, client, '', { maxLength: 4 });
  const keeps = async (text: string): Promise<void> => {
    await client.send(queue, messages('a b c d e'));
    await holds(t, client, queue, text);
  };
  const rows = [
    ['policies', 'queues', 5, 9, 'b c d e'],
    ['policies', 'queues', 4, 1, 'b c d e'],
    ['policies', 'all', 6, 3, 'c d e'],
    ['policies', 'quorum_queues', 7, 1, 'c d e'],
    ['operator-policies', 'queues', 1, 9, 'c d e'],
    ['operator-policies', 'queues', 2, 2, 'd e'],
  ] as const;
  t.atEnd(() => keeps('b c d e'));
  for (const [kind, applyTo, priority, length, text] of rows) {
    const path = `/${kind}/%2F/${queue}-${priority}`;
    await broker.manage('PUT', path, {
      pattern: `^${queue}$`,
      'apply-to': applyTo,
      priority,
      definition: { 'max-length': length },
    });
    t.atEnd(() => broker.manage('DELETE', path));
    await keeps(text);
  }
}

export const AMQP: readonly Conversation[] = [
  settlements,
  copies,
  headerBindings,
  zeroLimits,
  consumers,
  setting(streamOffsets, ['amqp-queue arguments.x-stream-initial-offset']),
  transactions,
  exclusiveUse,
  policies,
];
