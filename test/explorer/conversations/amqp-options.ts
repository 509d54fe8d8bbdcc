/* The options of RabbitMQ's resources and channels that the model does not have. */
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { isSince } from '../model/rabbitmq.ts';
import { declare, holds } from './amqp.ts';
import { bodies, check, fields, messages, setting, words, type Conversation, type Talk } from './talk.ts';

const LOCAL = { 'src-uri': 'amqp://', 'dest-uri': 'amqp://', 'reconnect-delay': 0.05 };

async function shovelState(t: Talk, name: string): Promise<{ reason?: string } | undefined> {
  const all = await t.world.broker.manage<{ name: string; reason?: string }[]>('GET', '/shovels');
  return all.find((one) => one.name === name);
}

async function virtualHosts(t: Talk): Promise<void> {
  const {
    name,
    world: { broker },
  } = t;
  const client = await t.world.connect(amqp);
  const end = await t.create(client, '-end');
  await broker.manage('PUT', `/vhosts/${name}`, {});
  t.atEnd(() => broker.manage('DELETE', `/vhosts/${name}`));
  for (const vhost of ['/', name]) {
    await t.define('amqp-exchange', { name, vhost, type: 'fanout' });
    await t.define('amqp-queue', { name, vhost });
    await t.define('amqp-binding', { source: name, destination: name, vhost });
  }
  await t.define('amqp-shovel', {
    name,
    vhost: name,
    value: { ...LOCAL, 'src-uri': `amqp:///${name}`, 'src-queue': name, 'dest-queue': end },
  });
  await client.send(`/exchanges/${name}`, messages('near'));
  await broker.manage('POST', `/exchanges/${name}/${name}/publish`, {
    properties: {},
    routing_key: '',
    payload: 'far',
    payload_encoding: 'string',
  });
  await holds(t, client, end, 'far');
  await holds(t, client, name, 'near');
}

/** Only the hashed value decides: it keeps two messages together, and 32 values do not all reach one queue. */
async function hashes(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const values = Array.from({ length: 32 }, (_, i) => `v${i}`);
  const ways = [
    [{ 'hash-header': 'h' }, (h: string) => ({ attributes: { h } })],
    [{ 'hash-property': 'message_id' }, (id: string) => ({ id })],
    [{ 'hash-property': 'correlation_id' }, (correlationId: string) => ({ correlationId })],
    [{}, (key: string) => ({ key })],
  ] as const;
  for (const [i, [table, hashed]] of ways.entries()) {
    const name = `${t.name}-${i}`;
    await t.define('amqp-exchange', { name, type: 'x-consistent-hash', arguments: table });
    const queues = [await t.create(client, `-${i}a`), await t.create(client, `-${i}b`)];
    for (const queue of queues) await client.channel.bindQueue(queue, name, '10');
    for (const key of words('k1 k2'))
      await client.send(
        `/exchanges/${name}`,
        values.map((body) => ({ body, key, ...hashed(body) })),
      );
    const shares: string[][] = [];
    for (const queue of queues) {
      const { messageCount } = await client.channel.checkQueue(queue);
      const got = await t.take(queue, await client.consume(queue, { prefetch: 100 }), messageCount || 1);
      shares.push([...new Set(bodies(got))]);
    }
    check(JSON.stringify(table), shares.flat().sort(), values.toSorted());
  }
}

async function consumerTimeouts(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const policy = { pattern: `^${t.name}-policy$`, definition: { 'consumer-timeout': 50 } };
  await t.world.broker.manage('PUT', `/policies/%2F/${t.name}`, t.note('amqp-policy', policy));
  t.atEnd(() => t.world.broker.manage('DELETE', `/policies/%2F/${t.name}`));
  for (const [suffix, table] of Object.entries({ policy: {}, own: { 'x-consumer-timeout': 50 } })) {
    const name = `${t.name}-${suffix}`;
    const type = isSince(t.world.model, 4.3) ? 'quorum' : 'classic';
    await t.define('amqp-queue', { name, arguments: { 'x-queue-type': type, ...table } });
    await client.send(name, messages('a'));
    const got: unknown[] = [];
    await client.channel.consume(name, (one) => got.push(one));
    await t.world.until('the cancellation of a slow consumer', () => got.includes(null));
    // This acknowledgement is too late.
    client.channel.ackAll();
    await t.world.until(
      'its message',
      async () => (await client.channel.get(name, { noAck: true })) !== false,
    );
  }
}

async function declaringShovel(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const from = `${t.name}-from`;
  const to = `${t.name}-to`;
  const dead = await t.create(client, '-dead');
  for (const queue of [from, to]) t.atEnd(() => client.remove(queue));
  await t.define('amqp-shovel', {
    name: t.name,
    value: {
      ...LOCAL,
      'src-queue': from,
      'src-queue-args': { 'x-queue-type': 'stream' },
      'src-consumer-args': { 'x-stream-offset': 'first' },
      'dest-queue': to,
      'dest-queue-args': {
        'x-max-length': 1,
        'x-dead-letter-exchange': '',
        'x-dead-letter-routing-key': dead,
      },
      'dest-add-forward-headers': true,
      'dest-add-timestamp-header': true,
    },
  });
  await t.world.until('the source', () =>
    t.world.broker.manage('GET', `/queues/%2F/${from}`).then(Boolean, () => false),
  );
  await client.send(from, messages('a b', { attributes: { own: 'v' } }));
  for (const isLast of [false, true]) {
    await holds(t, client, dead, 'a');
    const { attributes } = (await holds(t, client, to, 'b'))[0]!;
    const [hop] = attributes['x-shovelled'] as [Record<string, unknown>];
    check(
      'Headers',
      [attributes['own'], hop['shovel-name'], 'x-shovelled-timestamp' in attributes],
      ['v', t.name, true],
    );
    // It reads the stream from its start again.
    if (!isLast) await t.world.broker.manage('DELETE', `/shovels/vhost/%2F/${t.name}/restart`);
  }
}

async function endingShovels(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const start = (value: object) =>
    t.world.broker.manage(
      'PUT',
      `/parameters/shovel/%2F/${t.name}`,
      t.note('amqp-shovel', { value: { ...LOCAL, ...value } }),
    );
  const ended = () =>
    t.world.until('the end of a shovel', async () => (await shovelState(t, t.name)) === undefined);
  const waits = () =>
    t.world.until('a shovel that waits', async () => Boolean((await shovelState(t, t.name))?.reason));
  // A queue that the shovel had declared would not have this argument, and the declaration would fail.
  const options = { maxLength: 10 };
  const from = `${t.name}-from`;
  const first = await t.create(client, '-first');
  await start({ 'src-queue': from, 'src-predeclared': true, 'dest-queue': first, 'src-delete-after': 2 });
  await waits();
  await client.send(await declare(t, client, '-from', options), messages('a b c d e'));
  await ended();
  await holds(t, client, first, 'a b');
  await t.world.until(
    'the other messages',
    async () => (await client.channel.checkQueue(from)).messageCount === 3,
  );
  await start({
    'src-queue': from,
    'dest-queue': `${t.name}-to`,
    'dest-predeclared': true,
    'src-delete-after': 'queue-length',
  });
  await waits();
  await holds(t, client, await declare(t, client, '-to', options), 'c d e');
  await ended();
  await holds(t, client, from, '');
}

async function sharedPrefetch(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const queues = [await t.create(client, '-a'), await t.create(client, '-b')] as const;
  for (const queue of queues) await client.send(queue, messages('a b'));
  await client.channel.prefetch(3, true);
  const first = await client.consume(queues[0]);
  const held = await t.gets('The first consumer', first, 'a b');
  const second = await client.consume(queues[1]);
  // With a version, each consumer's own prefetch has ended the channel's.
  if (isSince(t.world.model, 3.13)) {
    await t.gets('The second consumer', second, 'a b');
    return;
  }
  await t.gets("The rest of a channel's prefetch", second, 'a');
  check('Waiting messages', (await client.channel.checkQueue(queues[1])).messageCount, 1);
  await first.reject!(held.slice(1));
  await t.gets('After a settlement', second, 'b');
}

async function acknowledgedInTransactions(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const queue = await t.create(client);
  await client.send(queue, messages('a b c'));
  const worker = await t.world.connect(amqp);
  const got = await t.gets(queue, await worker.consume(queue), 'a b c');
  const transaction = await worker.begin();
  for (const [i, ending] of (['rollback', 'commit', undefined] as const).entries()) {
    await transaction.ack!([got[i]!]);
    if (ending) await transaction[ending]();
  }
  await worker.close();
  await holds(t, client, queue, 'a c');
}

async function directReplies(t: Talk): Promise<void> {
  const server = await t.world.connect(amqp);
  const queue = await t.create(server);
  const replyTo = 'amq.rabbitmq.reply-to';
  const got: string[] = [];
  for (const id of words('a b')) {
    const channel = await server.connection.createChannel();
    await channel.consume(replyTo, (one) => got.push(id + String(one?.properties.correlationId)), {
      noAck: true,
    });
    channel.sendToQueue(queue, Buffer.from(id), { replyTo, correlationId: id });
  }
  for (const request of await holds(t, server, queue, 'a b'))
    server.channel.sendToQueue(request.replyTo!, request.body, { correlationId: request.correlationId });
  await t.world.until('the replies', () => got.length >= 2);
  check('Replies', got.sort(), words('aa bb'));
}

export const AMQP_OPTIONS: readonly Conversation[] = [
  setting(
    virtualHosts,
    words('exchange queue binding shovel').map((kind) => `amqp-${kind} vhost`),
  ),
  setting(hashes, fields('amqp-exchange arguments.hash-', 'header property')),
  setting(consumerTimeouts, [
    'amqp-queue arguments.x-consumer-timeout',
    'amqp-policy definition.consumer-timeout',
  ]),
  setting(
    declaringShovel,
    fields(
      'amqp-shovel value.',
      'src-queue-args src-consumer-args dest-queue-args dest-add-forward-headers dest-add-timestamp-header',
    ),
  ),
  setting(endingShovels, fields('amqp-shovel value.', 'src-predeclared dest-predeclared src-delete-after')),
  sharedPrefetch,
  acknowledgedInTransactions,
  directReplies,
];
