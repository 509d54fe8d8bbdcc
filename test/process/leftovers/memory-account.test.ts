/* Every byte is charged: whatever clients make the broker keep, its memory account grows about as much as the memory that it really uses. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { connectAsync } from 'mqtt';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { spawnBroker, type BrokerProcess } from '../../support/broker/process.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { thinned } from '../../support/harness/switches.ts';
import { table } from '../../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { RawStomp } from '../../support/protocol-helpers/raw-stomp.ts';
import type { Client } from '../../support/uniform-clients/client.ts';
import { PROTOCOLS } from '../../support/uniform-clients/index.ts';
import { native } from '../../support/uniform-clients/native.ts';

const MIB = 2 ** 20;
/** The account's sizes of objects are estimates. */
const FACTOR_MAX = 1.5;
/** For compiled code, and for the caches of a store at rest. Each load keeps at least twice as much if its bytes stay in memory. */
const UNCHARGED_BYTES_MAX = 5 * MIB;
const COUNT = 300;
const LARGE = 'x'.repeat(40_000);
const MESSAGES_PER_SEND = 5;
const LEASE_MS = 300_000;

/** Makes the broker keep `count` things under this name. */
type Load = (name: string, count: number) => Promise<unknown>;

// The test asks the broker for its report with SIGUSR2, which Windows lacks.
describe.skipIf(process.platform === 'win32')('the memory account', { timeout: 120_000 }, () => {
  const folder = temporaryFolder();
  const file = join(folder.path, 'memory');
  let broker: BrokerProcess;
  let names = 0;
  beforeAll(async () => {
    broker = await spawnBroker({
      folder: join(folder.path, 'store'),
      args: ['--all', '--connectors-stomp-enable'],
      nodeFlags: [
        '--expose-gc',
        '--import',
        new URL('../../support/broker/report-memory.ts', import.meta.url).href,
      ],
      environment: { MEMORY_FILE: file },
    });
  });
  afterAll(() => broker.kill().then(() => folder.remove()));

  async function measure(): Promise<{ charged: number; real: number }> {
    const metrics = await (await fetch(`http://127.0.0.1:${broker.port('api')}/metrics`)).text();
    const parts = [...metrics.matchAll(/^polymq_memory_used_bytes\S* (\S+)$/gm)].map(([, bytes]) =>
      Number(bytes),
    );
    rmSync(file, { force: true });
    process.kill(broker.pid, 'SIGUSR2');
    await expect.poll(() => existsSync(file), { interval: 10 }).toBe(true);
    return { charged: parts.reduce((sum, bytes) => sum + bytes), real: Number(readFileSync(file, 'utf8')) };
  }

  /** A small round loads the code first. The store's caches shrink when it is at rest, so the comparison is repeated until then. */
  async function expectCharged(load: Load): Promise<void> {
    await load(`kept-${++names}`, 2);
    const before = await measure();
    await load(`kept-${++names}`, COUNT);
    const uncharged = async (): Promise<number> => {
      const { charged, real } = await measure();
      return real - before.real - FACTOR_MAX * Math.max(charged - before.charged, 0);
    };
    await expect.poll(uncharged, { interval: 300, timeout: 30_000 }).toBeLessThan(UNCHARGED_BYTES_MAX);
  }

  async function sendAll(client: Client, name: string, count: number): Promise<void> {
    // A long string that is cut from a request keeps the whole request alive.
    const keysOf = (i: number) => ({ key: `a-key-that-is-long-${i}`, id: `an-id-that-is-long-${i}` });
    const messages = Array.from({ length: count }, (_, i) => ({ body: LARGE, ...keysOf(i) }));
    for (let at = 0; at < count; at += MESSAGES_PER_SEND)
      await client.send(name, messages.slice(at, at + MESSAGES_PER_SEND));
  }

  const SHAPES: readonly [string, (client: Client, name: string, count: number) => Promise<unknown>][] = [
    ['waiting messages', (client, name, count) => sendAll(client, name, count)],
    [
      'unsettled messages',
      async (client, name, count) => {
        await sendAll(client, name, count);
        const consumer = await client.consume(name, { prefetch: count, leaseMs: LEASE_MS });
        // A protocol may have a lower limit on unsettled messages.
        for (let left = count, taken = 1; left > 0 && (taken > 0 || left === count); left -= taken)
          taken = (await consumer.take(left, 500)).length;
      },
    ],
  ];

  const CASES = PROTOCOLS.flatMap((protocol) =>
    SHAPES.map(([title, shape]) => [protocol.name, title, protocol, shape] as const),
  );

  it.each(thinned(CASES, 5))('covers %s: %s', async (_name, _title, protocol, shape) => {
    const client = await protocol.connect(broker);
    onTestFinished(() => client.cut());
    await expectCharged(async (name, count) => {
      await client.create(name, { leaseMs: LEASE_MS });
      await shape(client, name, count);
    });
  });

  it('covers a native batch of 12 MB', async () => {
    const client = await native.connect(broker);
    onTestFinished(() => client.cut());
    await expectCharged((name, count) =>
      client.send(
        name,
        Array.from({ length: count }, () => ({ body: LARGE })),
      ),
    );
  });

  /** Each small thing is followed by traffic that is not kept, so that each could pin another buffer. */
  const KEPT_BETWEEN_TRAFFIC: Record<string, Load> = {
    async "AMQP's messages that are not durable"(name, count) {
      const client = await openAmqp();
      await client.declare(name);
      // These messages are stored in the same way, and fill a pooled buffer before they are dropped.
      await client.declare(`${name}-passing`, { arguments: table({ 'x-max-length': 1 }) });
      for (let i = 0; i < count; i++) {
        client.publish(name, 'small');
        for (let n = 0; n < 16; n++) client.publish(`${name}-passing`, LARGE.slice(-3900));
        client.publish('', LARGE, { exchange: 'amq.fanout' });
      }
      await client.declare(name, { passive: true });
    },
    async "AMQP's transactions"(name, count) {
      const client = await openAmqp();
      await client.declare(name);
      await client.call(1, 'tx.select', {});
      for (let i = 0; i < count; i++) client.publish(name, LARGE);
      await client.declare(name, { passive: true });
    },
    async "STOMP's transactions"(name, count) {
      const client = await RawStomp.open(broker.port('stomp'));
      onTestFinished(() => void client.socket.destroy());
      await client.call('CONNECT', ['accept-version:1.2']);
      client.send('BEGIN', ['transaction:open']);
      for (let i = 0; i < count; i++) {
        client.send('SEND', [`destination:/queue/${name}`, 'transaction:open'], 'small');
        client.send('SEND', ['destination:/exchange/amq.fanout'], LARGE);
      }
      await client.call('BEGIN', ['transaction:other', 'receipt:1']);
    },
    async "MQTT's retained messages"(name, count) {
      const client = await connectAsync(`mqtt://127.0.0.1:${broker.port('mqtt')}`, { reconnectPeriod: 0 });
      onTestFinished(() => client.endAsync(true));
      for (let i = 0; i < count; i++) {
        client.publish(`${name}/${i}`, 'small', { retain: true });
        client.publish('nobody', LARGE);
      }
      await client.publishAsync(`${name}/last`, 'small', { retain: true, qos: 1 });
    },
  };

  async function openAmqp(): Promise<RawAmqp> {
    const client = await RawAmqp.open(broker.port('amqp'));
    onTestFinished(() => void client.socket.destroy());
    return client;
  }

  it.each(Object.entries(KEPT_BETWEEN_TRAFFIC))('covers %s', (_, load) => expectCharged(load));
});
