import { connect } from 'amqplib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { BINDINGS_PER_CHANGE_MAX } from '../../../src/connectors/amqp/topology/orphaned-bindings.ts';
import { BINDING_KIND, ORPHANED_KIND } from '../../../src/connectors/amqp/topology/records.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { ONE_NODE, startAmqpServer, type AmqpServer, type AmqpServerOptions } from './amqp-server.ts';

const BINDINGS = BINDINGS_PER_CHANGE_MAX + 200;
const CHANNELS = 100;

async function start(options: AmqpServerOptions = {}) {
  const server = await startAmqpServer(options);
  const connection = await connect(server.url);
  onTestFinished(() => connection.close().then(() => server.stop()));
  return { server, connection, channel: await connection.createConfirmChannel() };
}

type Started = Awaited<ReturnType<typeof start>>;

const storedIn = ({ broker }: AmqpServer): number[] =>
  [BINDING_KIND, ORPHANED_KIND].map((kind) => broker.registry.list(kind).length);

async function declare({ channel }: Started, autoDelete = false): Promise<void> {
  await channel.assertExchange('x', 'direct', { autoDelete });
  await channel.assertQueue('q');
}

/** Binds the queue many times, and another queue to another exchange once. */
async function bindMany(started: Started, autoDelete = false): Promise<void> {
  const { channel, connection } = started;
  await declare(started, autoDelete);
  await channel.assertQueue('other');
  await channel.bindQueue('other', 'amq.direct', 'kept');
  const binders = Array.from({ length: CHANNELS }, async (_, first) => {
    const own = await connection.createChannel();
    for (let key = first; key < BINDINGS; key += CHANNELS) await own.bindQueue('q', 'x', String(key));
  });
  await Promise.all(binders);
}

/** Declares both again, and returns how many messages the old bindings bring. */
async function countRoutedAgain(started: Started): Promise<number> {
  const { channel } = started;
  await declare(started);
  for (const key of [0, BINDINGS - 1]) channel.publish('x', String(key), Buffer.from('m'));
  await channel.waitForConfirms();
  return (await channel.checkQueue('q')).messageCount;
}

describe.each([
  ['queue', ({ channel }: Started) => channel.deleteQueue('q')],
  ['exchange', ({ channel }: Started) => channel.deleteExchange('x')],
])('the deletion of a %s with very many bindings', (_, remove) => {
  it('removes all of them, and no others', async () => {
    const started = await start();
    await bindMany(started);
    await remove(started);
    expect(await countRoutedAgain(started)).toBe(0);
    await expect.poll(() => storedIn(started.server)).toEqual([1, 0]);
  });

  it.for(['a restart', 'a declaration'])('is finished by %s after an interruption', ONE_NODE, async (way) => {
    const started = await start();
    const { server } = started;
    await bindMany(started);
    const change = server.broker.change.bind(server.broker);
    const sizes: number[] = [];
    const spy = vi
      .spyOn(server.broker, 'change')
      .mockImplementation((changes) =>
        sizes.push(changes.length) > 2
          ? Promise.reject(new BrokerError('unavailable', 'The disk has failed'))
          : change(changes),
      );
    await remove(started);
    spy.mockRestore();
    expect(Math.max(...sizes)).toBe(BINDINGS_PER_CHANGE_MAX);
    expect(storedIn(server)).toEqual([BINDINGS - BINDINGS_PER_CHANGE_MAX + 1, 1]);

    const next =
      way === 'a restart'
        ? await start({ journal: new MemoryJournal({ image: server.journal.crash() }) })
        : started;
    if (next !== started) await expect.poll(() => storedIn(next.server)).toEqual([1, 0]);
    expect(await countRoutedAgain(next)).toBe(0);
    expect(storedIn(next.server)).toEqual([1, 0]);
  });
});

it('deletes an auto-delete exchange with the queue that had all its bindings', async () => {
  const started = await start();
  await bindMany(started, true);
  await started.channel.deleteQueue('q');
  expect(await countRoutedAgain(started)).toBe(0);
  await expect.poll(() => storedIn(started.server)).toEqual([1, 0]);
});
