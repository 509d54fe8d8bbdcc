import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { ConfirmChannel, Message } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  RABBITMQ_4,
  rabbitMq4Installed,
  startRabbitMq,
  type RabbitMq,
} from '../../../../clients/amqp/rabbitmq.ts';
import { spawnBroker, type BrokerProcess } from '../../../../support/broker/process.ts';
import { temporaryFolder } from '../../../../support/harness/folder.ts';
import { freePort } from '../../../../support/harness/free-port.ts';
import {
  addVhosts,
  bodiesOf,
  EVERYTHING,
  fill,
  manage,
  numbers,
  openChannel,
  PASSWORD,
  QUORUM,
  startCommand,
  takeAll,
  until,
  WITHOUT_AMQP10,
} from './parties.ts';

const VHOST = 'eu/shop 1.ü';
const AWKWARD = 'Orders: a/b %2F*.';
const PROPERTIES = {
  persistent: true,
  userId: 'guest',
  correlationId: 'c',
  expiration: '3600000',
  headers: {
    at: { '!': 'timestamp', value: 5 },
    raw: Buffer.of(255),
    CC: ['elsewhere'],
    'x-delay': 3_600_000,
  },
};

describe.skipIf(!rabbitMq4Installed)(
  'polymq migrate rabbitmq, into a secured broker',
  { timeout: 600_000 },
  () => {
    let folder: ReturnType<typeof temporaryFolder>;
    let rabbit: RabbitMq;
    let polymq: BrokerProcess | undefined;
    let apiPort: number;
    const etc = (name: string) => join(folder.path, 'etc', name);
    const there = (vhost?: string) =>
      openChannel(`amqp://127.0.0.1:${rabbit.port}`, vhost, {
        clientProperties: { connection_name: 'old-app' },
      });
    const here = (vhost?: string) =>
      openChannel(`amqps://shop:secret@127.0.0.1:${polymq!.port('amqps')}`, vhost, {
        ca: readFileSync(etc('ca.pem')),
      });
    const migrate = (...flags: string[]) =>
      startCommand(
        [
          'migrate',
          'rabbitmq',
          `http://mover@127.0.0.1:${rabbit.managementPort}`,
          ...WITHOUT_AMQP10,
          ...flags,
        ],
        {
          RABBITMQ_PASSWORD: PASSWORD,
          POLYMQ_API: `https://127.0.0.1:${apiPort}`,
          POLYMQ_CA: etc('ca.pem'),
          POLYMQ_TOKEN: /POLYMQ_TOKEN=(\S+)/.exec(readFileSync(etc('admin.env'), 'utf8'))![1]!,
        },
      );

    async function restartPolymq(): Promise<void> {
      if (polymq === undefined) await startCommand(['secure', etc('')]).exitsWith(0);
      await polymq?.kill();
      polymq = await spawnBroker({
        folder: join(folder.path, 'store'),
        args: ['--config', etc('polymq.yaml')],
        environment: { API_PORT: String((apiPort ||= await freePort())), CONNECTORS_AMQP_TLS_PORT: '0' },
      });
    }

    beforeAll(async () => {
      folder = temporaryFolder();
      rabbit = await startRabbitMq(RABBITMQ_4);
      await addVhosts(rabbit, '/', VHOST);
      await manage(rabbit, 'POST', 'definitions', {
        users: ['shop', 'admin'].map((name) => ({ name, password: 'secret', tags: [] })),
        permissions: ['/', VHOST].map((vhost) => ({ user: 'shop', vhost, ...EVERYTHING })),
      });
    }, 300_000);
    afterAll(async () => {
      await Promise.all([polymq?.kill(), rabbit.stop()]);
      folder.remove();
    }, 120_000);

    it('moves each kind of backlog as it is', async () => {
      await restartPolymq();
      const old = await there(VHOST);
      const kinds = {
        [AWKWARD]: {},
        quorum: { arguments: QUORUM },
        single: { arguments: { ...QUORUM, 'x-single-active-consumer': true } },
        limited: { maxLength: 40 },
        'auto-delete': { autoDelete: true },
      };
      for (const [queue, options] of Object.entries(kinds)) {
        await old.assertQueue(queue, options);
        await old.bindQueue(queue, 'amq.topic', 'order.*');
      }
      for (const body of numbers(40))
        old.publish('amq.topic', `order.${body}`, Buffer.from(body), PROPERTIES);
      await old.assertQueue('priority', { maxPriority: 5 });
      for (const priority of [1, 5])
        old.sendToQueue('priority', Buffer.alloc(5_000_000, priority), { priority });
      await old.assertQueue('poison', { arguments: QUORUM });
      await fill(old, 'poison', ['x']);
      for (let returns = 0; returns < 19; returns++) old.reject(await until(() => old.get('poison')));
      await old.assertQueue('work', { deadLetterExchange: 'amq.fanout' });
      await old.assertQueue('retry', { deadLetterExchange: 'amq.direct', messageTtl: 3_600_000 });
      await old.bindQueue('work', 'amq.direct', 'job');
      await old.bindQueue('retry', 'amq.fanout', '');
      old.publish('amq.direct', 'job', Buffer.from('x'));
      old.reject(await until(() => old.get('work')), false);
      await old.assertQueue('own', { exclusive: true });

      const plan = await migrate().exitsWith(0);
      expect(plan).toMatch(/limited +classic +40\n[^]*differently[^]*Cannot move[^]*'own'[^]*user 'admin'/);
      await expect(here()).rejects.toThrow('403');
      expect(await migrate('--apply').exitsWith(0)).toMatch(/quorum +40 +0 +40\n[^]*repeated: 0/);

      await restartPolymq();
      const channel = await here(VHOST);
      const { persistent: _, ...properties } = PROPERTIES;
      for (const [queue, options] of Object.entries(kinds)) {
        await channel.assertQueue(queue, options);
        expect(await consumeAll(channel, queue)).toMatchObject(
          numbers(40).map((body) => ({
            content: Buffer.from(body),
            fields: { exchange: 'amq.topic', routingKey: `order.${body}`, redelivered: false },
            properties,
          })),
        );
      }
      expect((await takeAll(channel, 'priority')).map(({ content }) => content[4_999_999])).toEqual([5, 1]);
      for (const count of [19, 20]) {
        const message = await until(() => channel.get('poison'));
        expect(message.properties.headers).toEqual({ 'x-delivery-count': count });
        channel.reject(message);
      }
      for (const queue of ['retry', 'work']) channel.reject(await until(() => channel.get(queue)), false);
      expect((await until(() => channel.get('retry'))).properties.headers?.['x-death']).toMatchObject([
        { queue: 'work', count: 2 },
        { queue: 'retry', count: 1 },
      ]);
      expect(await channel.get('poison')).toBe(false);
      await manage(rabbit, 'DELETE', `vhosts/${encodeURIComponent(VHOST)}`);
    });

    it('follows under traffic, and loses nothing when each party is killed', async () => {
      await restartPolymq();
      let old = await there();
      const types = ['classic', 'quorum', 'stream'];
      for (const type of types) {
        await old.assertQueue(type, { arguments: { 'x-queue-type': type } });
        await old.bindQueue(type, 'amq.topic', '#');
      }
      let sent = 0;
      const send = (count: number) => {
        for (let i = 0; i < count; i++)
          old.publish('amq.topic', 'event', Buffer.from(String(sent++)), { persistent: true });
        return old.waitForConfirms();
      };
      /** Returns while the command is in the middle of a backlog. */
      const burst = async () => {
        const channel = await here();
        const before = sent;
        await send(1000);
        while ((await channel.checkQueue('quorum')).messageCount <= before)
          await Promise.all([send(1), setTimeout(20)]);
      };
      let command = migrate('--apply', '--follow');
      await command.prints('Following');
      await command.prints('guest at 127.0.0.1 (old-app)');
      await burst();
      command.child.kill('SIGKILL');
      command = migrate('--apply', '--follow');
      await burst();
      await command.prints('Following');
      await restartPolymq();
      await burst();
      await rabbit.crash();
      old = await there();
      await burst();

      const channel = await here();
      const { queue } = await channel.assertQueue('', { exclusive: true });
      await channel.bindQueue(queue, 'amq.topic', 'event');
      await until(async () =>
        JSON.stringify(await manage(rabbit, 'GET', 'exchanges/%2F/amq.topic/bindings/source')).includes(
          'polymq-migrate',
        ),
      );
      await send(100);
      await until(async () => (await channel.checkQueue(queue)).messageCount >= 100);
      await old.assertQueue('late');
      await fill(old, 'late', ['x']);
      await command.prints("queue 'late'");
      await until(async () => (await channel.checkQueue('stream')).messageCount >= sent);
      command.child.kill('SIGINT');
      const output = await command.exitsWith(0);

      expect(bodiesOf(await takeAll(channel, queue))).toEqual(numbers(sent).slice(-100));
      expect(bodiesOf(await takeAll(channel, 'late'))).toEqual(['x']);
      let repeats = 0;
      for (const type of types) {
        const messages = await consumeAll(channel, type);
        const bodies = bodiesOf(messages);
        // After its own crash, RabbitMQ decides when a quorum queue gets its messages back.
        const ordered = bodiesOf(messages.filter(({ fields }) => type !== 'quorum' || !fields.redelivered));
        const firsts = [...new Set(ordered)].map(Number);
        expect(firsts).toEqual(firsts.toSorted((a, b) => a - b));
        expect(new Set(bodies).size).toBe(sent);
        if (type === 'stream') expect(bodies).toHaveLength(sent);
        repeats += bodies.length - sent;
      }
      expect(Number(/repeated: (\d+)/.exec(output)![1])).toBeGreaterThanOrEqual(repeats);
      await until(
        async () => !JSON.stringify(await manage(rabbit, 'GET', 'queues')).includes('polymq-migrate'),
      );
    });
  },
);

async function consumeAll(channel: ConfirmChannel, queue: string): Promise<Message[]> {
  const { messageCount } = await channel.checkQueue(queue);
  const all: Message[] = [];
  await channel.prefetch(65_535);
  await channel.consume(
    queue,
    (one) => all.push(one!),
    queue === 'stream' ? { arguments: { 'x-stream-offset': 'first' } } : {},
  );
  await until(() => all.length >= messageCount);
  return all;
}
