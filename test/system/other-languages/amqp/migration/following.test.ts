import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { ConfirmChannel, Message } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  RABBITMQ_4,
  rabbitMq4Installed,
  startRabbitMq,
  type RabbitMq,
} from '../../../../clients/amqp/rabbitmq.ts';
import { codeOf } from '../../../../manual/blocks.ts';
import { bodiesOf, fill, manage, numbers, PASSWORD, QUORUM, setUpVhost, takeAll, until } from './parties.ts';

/** Resolves with the list to which it adds each message. */
async function consume(channel: ConfirmChannel, queue: string, acknowledges = true): Promise<Message[]> {
  const all: Message[] = [];
  const receive = (message: Message | null) => {
    all.push(message!);
    if (acknowledges) channel.ack(message!);
  };
  await channel.consume(queue, receive, { consumerTag: queue });
  return all;
}

/** Runs the manual's commands that wait before a publisher starts on Polymq. */
async function pauseAsInManual(rabbit: RabbitMq, vhost: string, queue: string): Promise<void> {
  const script = codeOf('docs/migrate/rabbitmq.md', 'sleep 6')
    .join('')
    .replace('ops:', 'mover:')
    .replace('old:15672/api/queues/%2F', `127.0.0.1:${rabbit.managementPort}/api/queues/${vhost}`)
    .replace('orders', queue);
  const env = { PATH: process.env['PATH'], RABBITMQ_PASSWORD: PASSWORD };
  await promisify(execFile)('sh', ['-ec', script], { env, timeout: 150_000 });
}

describe.skipIf(!rabbitMq4Installed)('polymq migrate rabbitmq --follow', { timeout: 300_000 }, () => {
  let rabbit: RabbitMq;
  beforeAll(async () => {
    rabbit = await startRabbitMq(RABBITMQ_4, undefined, ['rabbitmq_shovel', 'rabbitmq_shovel_management']);
  }, 300_000);
  afterAll(() => rabbit.stop(), 120_000);

  it('forwards each queue when its consumer has moved, in order, and stops when that comes back', async () => {
    const { old, here, openOld, migrate } = await setUpVhost(rabbit, 'workers');
    const queues = ['classic', 'quorum'];
    await old.assertQueue('classic');
    await old.assertQueue('quorum', { arguments: QUORUM });
    await old.assertQueue('retry', {
      messageTtl: 3_600_000,
      deadLetterExchange: '',
      deadLetterRoutingKey: 'classic',
    });
    for (const queue of ['polled', 'unread']) await old.assertQueue(queue);
    for (const queue of ['retry', 'unread']) await fill(old, queue, ['x']);
    const send = (from: number, to: number) =>
      Promise.all(queues.map((one) => fill(old, one, numbers(to).slice(from))));
    const start = (channel: ConfirmChannel, acknowledges?: boolean) =>
      Promise.all(queues.map((one) => consume(channel, one, acknowledges)));
    const expectBodies = async (lists: Message[][], from: number, to: number) => {
      await until(() => lists.every(({ length }) => length >= to - from));
      for (const list of lists) expect(bodiesOf(list)).toEqual(numbers(to).slice(from));
    };
    const first = await openOld();
    await first.prefetch(1);
    const before = await start(first);
    await old.get('polled');
    await until(async () =>
      JSON.stringify(await manage(rabbit, 'GET', 'queues/workers/polled')).includes('"get_empty":1'),
    );
    await fill(old, 'polled', ['x']);
    const command = migrate('--apply', '--follow');
    /** Waits for a row of the progress that comes after this call. */
    const shows = (row: string) => {
      const from = command.output.length;
      return Promise.all(
        queues.map((one) => until(() => new RegExp(`${one} +${row}`).test(command.output.slice(from)))),
      );
    };
    await shows('1 +0 +waiting: it has consumers in RabbitMQ');
    expect(await migrate('--apply').exitsWith(1)).toContain('another `polymq migrate`');
    await send(0, 100);
    await expectBodies(before, 0, 100);

    // A reconnect that lasts until a queue without consumers has moved.
    await Promise.all([shows('0 +0 +waiting: its consumers have not connected'), first.close()]);
    await send(100, 200);
    await until(async () => (await here.checkQueue('unread')).messageCount === 1);
    for (const queue of ['retry', 'polled'])
      expect(await old.checkQueue(queue)).toMatchObject({ messageCount: 1 });
    const second = await openOld();
    await second.prefetch(10);
    const [, held] = await Promise.all([shows('1 +0'), start(second, false)]);
    await expectBodies(held, 100, 110);

    // The old consumer stops, but still holds messages when the new one starts.
    const moved = await start(here);
    const waits = until(() =>
      /classic +0 +1 +waiting: a client of RabbitMQ may still hold/.test(command.output),
    );
    await Promise.all([waits, ...queues.map((one) => second.cancel(one))]);
    await second.close();
    await expectBodies(moved, 100, 200);
    await until(() => here.get('polled', { noAck: true }));

    const [, back] = await Promise.all([shows('1 +1 +waiting'), start(old)]);
    await send(200, 300);
    await expectBodies(back, 200, 300);
    await until(
      async () => !JSON.stringify(await manage(rabbit, 'GET', 'policies')).includes('polymq-migrate'),
    );
    for (const queue of queues) await old.cancel(queue);

    // The publisher moves while RabbitMQ has its backlog.
    await send(300, 600);
    await Promise.all(queues.map((one) => pauseAsInManual(rabbit, 'workers', one)));
    for (const queue of queues) await fill(here, queue, ['600']);
    command.child.kill('SIGINT');
    await command.exitsWith(0);
    for (const list of moved)
      expect(bodiesOf(list)).toEqual([...numbers(200).slice(100), ...numbers(601).slice(300)]);
    expect(await takeAll(here, 'retry')).toHaveLength(1);
  });

  it('lets each shovel pass a message on once', async () => {
    const { old, here, migrate } = await setUpVhost(rabbit, 'shovels');
    await old.assertQueue('in');
    await old.assertQueue('log', { arguments: { 'x-queue-type': 'stream' } });
    for (const queue of ['in', 'log']) await old.bindQueue(queue, 'amq.fanout', '');
    const sources = {
      exchange: { 'src-exchange': 'amq.fanout', 'src-exchange-key': '' },
      queue: { 'src-queue': 'in' },
      stream: { 'src-queue': 'log' },
    };
    const uris = { 'src-uri': 'amqp:///shovels', 'dest-uri': 'amqp:///shovels' };
    for (const [name, source] of Object.entries(sources))
      await manage(rabbit, 'PUT', `parameters/shovel/shovels/${name}`, {
        value: { ...uris, ...source, 'dest-queue': `from-${name}` },
      });
    await until(
      async () =>
        JSON.stringify(await manage(rabbit, 'GET', 'shovels')).match(/"state":"running"/g)?.length === 3,
    );
    const command = migrate('--apply', '--follow');
    await command.prints("shovel 'stream' in vhost 'shovels' keeps running in RabbitMQ");
    await until(() => /from-exchange +0 +0 +forwarding/.test(command.output));
    for (const body of numbers(50)) old.publish('amq.fanout', '', Buffer.from(body));
    await old.waitForConfirms();
    await until(async () => (await here.checkQueue('log')).messageCount >= 50);
    command.child.kill('SIGINT');
    await command.exitsWith(0);
    for (const name of Object.keys(sources))
      expect(bodiesOf(await takeAll(here, `from-${name}`))).toEqual(numbers(50));
  });
});
