import { connect } from 'amqplib';
import { expect, it, onTestFinished } from 'vitest';
import { runCli } from '../../support/broker/cli.ts';
import { useServer } from '../../support/broker/server.ts';

const server = useServer({ connectors: ['amqp'] });

it.each([
  { key: 'reminders', type: 'classic', queue: 'amqp.default.reminders', state: 'delayed' },
  { key: 'unbound', type: undefined, queue: 'amqp.default.exchanges:delays', state: 'delayed' },
  { key: 'diary', type: 'stream', queue: 'amqp.default.diary:delayed', state: 'ready' },
])("lists and cancels a delayed exchange's messages in $queue", async ({ key, type, queue, state }) => {
  const connection = await connect(`amqp://127.0.0.1:${server().address('amqp').port}`);
  onTestFinished(() => connection.close());
  const channel = await connection.createConfirmChannel();
  await channel.assertExchange('later', 'x-delayed-message', { arguments: { 'x-delayed-type': 'direct' } });
  if (type !== undefined) {
    await channel.assertQueue(key, { arguments: { 'x-queue-type': type } });
    await channel.bindQueue(key, 'later', key);
  }
  for (const order of [7, 8])
    channel.publish('later', key, Buffer.from(`{"order":${order}}`), { headers: { 'x-delay': 3_600_000 } });
  await channel.waitForConfirms();
  const run = async (command: string, ...flags: string[]): Promise<string> =>
    (await runCli(server(), [command, queue, '--state', state, ...flags])).out;

  const listed = await run('search');
  expect(listed.match(/"order":\d/g)).toEqual(['"order":7', '"order":8']);
  if (state === 'delayed') expect(listed).toMatch(/DUE.*\n.*\dZ +\{"order":7/);
  expect(await run('discard', '--field', 'order=7', '--yes')).toBe('1 message deleted\n');
  expect((await run('search')).match(/"order":\d/g)).toEqual(['"order":8']);
});

it.each([['search'], ['discard', '--all', '--yes']])(
  '%s says which states it left out if it finds nothing',
  async (command, ...flags) => {
    await runCli(server(), ['resources', 'create', 'amqp-queue', command]);
    const { error } = await runCli(server(), [command, `amqp.default.${command}`, ...flags]);
    expect(error).toContain('Only ready messages were examined');
  },
);
