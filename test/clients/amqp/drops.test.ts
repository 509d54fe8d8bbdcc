import { connect, type Channel } from 'amqplib';
import { expect, it } from 'vitest';
import { metricsOf, useServer } from '../../support/broker/server.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';

const server = useServer({ connectors: ['amqp'], alone: true, config: { testApi: { enable: true } } });
const BODY = Buffer.from('x');

async function dropped(reason: string): Promise<number> {
  return Number(
    new RegExp(`^polymq_messages_dropped_total{.*"${reason}".*} (\\d+)$`, 'm').exec(
      await metricsOf(server()),
    )?.[1],
  );
}

async function onChannel(use: (channel: Channel) => Promise<void>): Promise<void> {
  const connection = await connect(`amqp://127.0.0.1:${server().address('amqp').port}`);
  await use(await connection.createChannel());
  await connection.close();
}

it('counts an unroutable publish at once, and a delayed one when it is due', () =>
  onChannel(async (channel) => {
    await channel.assertExchange('later', 'x-delayed-message', { arguments: { 'x-delayed-type': 'direct' } });
    await channel.assertQueue('due');
    await channel.bindQueue('due', 'later', 'bound');
    channel.publish('later', 'unbound', BODY);
    for (const key of ['bound', 'unbound'])
      channel.publish('later', key, BODY, { headers: { 'x-delay': 600_000 } });
    await channel.checkQueue('due');
    expect(await dropped('unrouted')).toBe(1);
    await server().testApi!.advance({ advanceMs: 601_000 });
    expect([(await channel.checkQueue('due')).messageCount, await dropped('unrouted')]).toEqual([1, 2]);
  }));

it('counts a committed publish whose queue was deleted as unrouted', async () => {
  const raw = await RawAmqp.open(server().address('amqp').port);
  const before = await dropped('unrouted');
  await raw.declare('gone');
  await raw.call(1, 'tx.select', {});
  raw.publish('gone', 'x');
  await raw.call(1, 'queue.delete', {
    ticket: 0,
    queue: 'gone',
    ifUnused: false,
    ifEmpty: false,
    nowait: false,
  });
  expect(await raw.call(1, 'tx.commit', {})).toBe('tx.commit-ok');
  expect([await dropped('deleted'), await dropped('unrouted')]).toEqual([0, before + 1]);
  await raw.close();
});
