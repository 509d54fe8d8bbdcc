import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { configFrom } from '../../../src/app/read-config.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import type { AmqpConfig } from '../../../src/connectors/amqp/config.ts';
import type { RabbitMqVersion } from '../../../src/connectors/amqp/rabbitmq-versions.ts';
import type { FieldValue } from '../../../src/connectors/amqp/wire/field-table.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { of } from '../../../src/transport/amqp10/types/value.ts';
import { startServer } from '../../support/broker/server.ts';
import { data, LinkClient } from '../../support/protocol-helpers/amqp10-links.ts';
import { table } from '../../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { ONE_NODE, startAmqpServer, type AmqpServer, type AmqpServerOptions } from './amqp-server.ts';

describe('the defaults of a version', () => {
  const settingsOf = (amqp: Partial<AmqpConfig>, isStrict = false): unknown[] => {
    const config = configFrom({ connectors: { amqp }, strict: { enable: isStrict } }).connectors.amqp;
    return [
      config.serverVersion,
      config.maxMessageSize / 2 ** 20,
      config.quorumDeliveryLimit,
      config.rabbitmq4Strict,
    ];
  };

  it('are those of the release without one', () =>
    expect(settingsOf({})).toEqual(['3.13.7', 100, -1, false]));

  it('follow the version, also in strict mode', () => {
    expect(settingsOf({ rabbitmqVersion: '4.2' })).toEqual(['4.2.5', 16, 20, true]);
    expect(settingsOf({ rabbitmqVersion: '3.13' }, true)).toEqual(['3.13.7', 128, -1, false]);
  });

  it('give way to a setting', () => {
    const amqp = { rabbitmqVersion: '4.4', quorumDeliveryLimit: -1, serverVersion: '3.13.7' } as const;
    expect(settingsOf(amqp)).toEqual(['3.13.7', 16, -1, true]);
  });
});

describe('a version', () => {
  let server: AmqpServer;
  let raw: RawAmqp;

  async function start(
    rabbitmqVersion: RabbitMqVersion | undefined,
    options: AmqpServerOptions = {},
  ): Promise<void> {
    const config = { managementEnable: true, managementPort: 0, ...(rabbitmqVersion && { rabbitmqVersion }) };
    server = await startAmqpServer({ ...options, config });
    raw = await RawAmqp.open(server.port);
    await raw.declare('quorum', { durable: true, arguments: table({ 'x-queue-type': 'quorum' }) });
  }

  async function stop(): Promise<void> {
    await raw.close();
    await server.stop();
  }
  afterEach(stop);

  async function takeAll(queue = 'quorum'): Promise<string> {
    const body = /"(.*?)"/.exec(await raw.get(queue))?.[1];
    return body === undefined ? '' : `${body} ${await takeAll(queue)}`.trim();
  }

  function sendPriorities(): void {
    for (const priority of [0, undefined, 5, 9, 6])
      raw.publish('quorum', String(priority ?? 'none'), {
        properties: priority === undefined ? {} : { priority },
      });
  }

  const warnings = (): string[] => server.logged.map((line) => line.split(' {')[0]!);

  it.each([
    [undefined, '0 none 5 9 6'],
    ['3.13', '0 none 5 9 6'],
    ['4.0', '5 9 0 6 none'],
    ['4.2', '5 9 0 6 none'],
    ['4.3', '9 6 5 none 0'],
    ['4.4', '9 6 5 none 0'],
  ] as const)('of %s orders a quorum queue as %s', async (version, wanted) => {
    await start(version);
    sendPriorities();
    expect(await takeAll()).toBe(wanted);
    expect(warnings()).toEqual(version ? [] : [expect.stringMatching(/priority.*RABBITMQ_VERSION to 4\.0/)]);
  });

  it('applies to stored queues, and no longer once it is unset', ONE_NODE, async () => {
    await start(undefined);
    for (const [version, wanted] of [
      ['4.3', '9 6 5 none 0'],
      [undefined, '0 none 5 9 6'],
    ] as const) {
      await stop();
      await start(version, { journal: new MemoryJournal({ image: server.journal.image() }) });
      sendPriorities();
      expect(await takeAll()).toBe(wanted);
    }
  });

  it.each([
    ['4.2', '4.2', '5 9 0 6 none'],
    ['4.3', '4.3', '9 6 5 none 0'],
    ['4.3', undefined, '9 6 5 0 none'],
    ['4.2', undefined, '5 9 6 0 none'],
  ] as const)(
    'keeps a backlog of %s through a checkpoint that %s opens',
    ONE_NODE,
    async (from, to, wanted) => {
      await start(from);
      sendPriorities();
      await expect.poll(() => raw.declare('quorum', { passive: true })).toBe('queue.declare-ok quorum 5 0');
      for (const version of [from, to]) {
        await stop();
        await start(version, { journal: new MemoryJournal({ image: server.journal.image() }) });
      }
      expect(await takeAll()).toBe(wanted);
    },
  );

  it('ranks dead letters by their own priorities', async () => {
    await start('4.3');
    const args = { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'quorum', 'x-max-length': 0 };
    await raw.declare('source', { durable: true, arguments: table(args) });
    raw.publish('source', '0', { properties: { priority: 0 } });
    raw.publish('source', 'none');
    await expect.poll(() => raw.declare('quorum', { passive: true })).toBe('queue.declare-ok quorum 2 0');
    expect(await takeAll()).toBe('none 0');
  });

  describe('with x-opt-delivery-time', ONE_NODE, () => {
    const NOW = 1_800_000_000_000;
    const send = (queue: string, body: string, time: FieldValue): void =>
      raw.publish(queue, body, { properties: { headers: new Map([['x-opt-delivery-time', time]]) } });

    it('of 4.4 delays a message on quorum queues alone', async () => {
      const clock = new ManualClock(NOW);
      await start('4.4', { clock });
      await raw.declare('classic', { durable: true });
      for (const queue of ['quorum', 'classic']) {
        send(queue, 'later', { tag: 'l', value: BigInt(NOW + 2500) });
        send(queue, 'sooner', { tag: 'T', value: BigInt(NOW / 1000 + 2) });
        send(queue, 'past', { tag: 'l', value: 1n });
      }
      expect([await takeAll(), await takeAll('classic')]).toEqual(['past', 'later sooner past']);
      clock.advance(2499);
      expect(await takeAll()).toBe('sooner');
      clock.advance(1);
      expect(await takeAll()).toBe('later');
    });

    it.each([undefined, '4.3'] as const)('of %s delivers at once, and warns once', async (version) => {
      await start(version, { clock: new ManualClock(NOW) });
      for (const body of 'ab') send('quorum', body, { tag: 'l', value: BigInt(NOW + 1000) });
      expect(await takeAll()).toBe('a b');
      expect(warnings()).toEqual([expect.stringMatching(/x-opt-delivery-time.*RABBITMQ_VERSION to 4\.4/)]);
    });
  });

  it.each([
    [undefined, '4.2.5', 1],
    [undefined, '3.13.7', 0],
    ['4.2', '4.2.5', 0],
  ] as const)(
    'of %s warns of quorum queues from RabbitMQ %s %i times',
    ONE_NODE,
    async (version, source, count) => {
      await start(version);
      for (const name of ['first', 'second']) {
        const queues = [
          { name, vhost: '/', durable: true, auto_delete: false, arguments: { 'x-queue-type': 'quorum' } },
        ];
        const response = await fetch(
          `http://127.0.0.1:${server.ports.get('amqp-management')!}/api/definitions`,
          {
            method: 'POST',
            headers: { authorization: `Basic ${btoa('guest:guest')}`, 'content-type': 'application/json' },
            body: JSON.stringify({ rabbit_version: source, queues }),
          },
        );
        expect(response.status).toBe(204);
      }
      expect(warnings()).toEqual(
        Array.from({ length: count }, () => expect.stringContaining('default delivery limit')),
      );
    },
  );

  it.each([
    [undefined, 1],
    ['4.2', 3],
  ] as const)(
    "of %s delivers %i messages when a consumer's prefetch of 3 follows a global one of 1",
    async (version, count) => {
      await start(version);
      await raw.declare('classic', { durable: true });
      for (const body of 'abcd') raw.publish('classic', body);
      await raw.call(1, 'basic.qos', { prefetchSize: 0, prefetchCount: 1, global: true });
      await raw.call(1, 'basic.qos', { prefetchSize: 0, prefetchCount: 3, global: false });
      await raw.consume('classic', 'c');
      for (let i = 0; i < count; i++) expect(await raw.answer()).toMatch(/^deliver/);
      expect(await raw.declare('classic', { passive: true })).toBe(`queue.declare-ok classic ${4 - count} 1`);
    },
  );

  it.each([
    [undefined, /^CONN 540/],
    ['4.3', /^basic.consume-ok/],
  ] as const)(
    'of %s answers a consumer of a quorum queue under a global prefetch with %s',
    async (version, wanted) => {
      await start(version);
      await raw.call(1, 'basic.qos', { prefetchSize: 0, prefetchCount: 1, global: true });
      expect(await raw.consume('quorum', 'c')).toMatch(wanted);
    },
  );

  it.each([
    [undefined, /^CH 403/],
    ['4.2', /^basic.consume-ok/],
  ] as const)(
    'of %s answers a second exclusive consumer of a quorum queue with %s',
    async (version, wanted) => {
      await start(version);
      await raw.consume('quorum', 'first', { exclusive: true });
      expect(await raw.consume('quorum', 'second', { exclusive: true })).toMatch(wanted);
    },
  );
});

it('delays an AMQP 1.0 message to the millisecond of its x-opt-delivery-time', async () => {
  const clock = new ManualClock(1_800_000_000_000);
  const config = { store: { engine: 'memory' }, connectors: { amqp: { rabbitmqVersion: '4.4' } } } as const;
  const server = await startServer({ connectors: ['amqp'], alone: true, clock, config });
  onTestFinished(() => server.stop(0));
  const { port } = server.address('amqp');
  const raw = await RawAmqp.open(port);
  await raw.declare('jobs', { durable: true, arguments: table({ 'x-queue-type': 'quorum' }) });
  const client = await LinkClient.connect(port);
  const messageAnnotations = new Map([['x-opt-delivery-time', of.timestamp(BigInt(clock.now() + 1900))]]);
  const sender = await client.sender('/queues/jobs');
  expect(await sender.send({ messageAnnotations, body: data('later') })).toEqual({ kind: 'accepted' });
  await client.close();
  clock.advance(1899);
  expect(await raw.get('jobs')).toBe('basic.get-empty');
  clock.advance(1);
  expect(await raw.get('jobs')).toContain('later');
  await raw.close();
});
