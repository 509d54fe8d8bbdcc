import { spawnWithExample, supportUrl, type SpawnedBroker } from './support/brokers.ts';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../support/harness/folder.ts';
import { table } from '../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../support/protocol-helpers/raw-amqp.ts';
import { RawStomp } from '../support/protocol-helpers/raw-stomp.ts';
import { connect, EACH_DRIVER, newName, openQueue, take } from './support/clients.ts';

/* A small buffer from Node's pool keeps 64 KiB alive. So nothing that clients can multiply may keep one. */

const ROUNDS = 6;

// The test asks the broker for its report with SIGUSR2, which Windows lacks.
describe.skipIf(process.platform === 'win32')("Bounded: no buffer from Node's pool is kept", () => {
  const folder = temporaryFolder();
  const file = join(folder.path, 'buffers.json');
  let broker: SpawnedBroker;
  beforeAll(async () => {
    broker = await spawnWithExample({
      folder: join(folder.path, 'store'),
      args: ['--all', '--connectors-stomp-enable'],
      nodeFlags: ['--expose-gc', '--import', supportUrl('track-pooled-buffers.ts')],
      environment: { POOLED_BUFFERS_FILE: file },
    });
  }, 120_000);
  afterAll(() => broker.kill().then(() => folder.remove()));

  async function countAlive(): Promise<Record<string, number>> {
    rmSync(file, { force: true });
    process.kill(broker.pid, 'SIGUSR2');
    await expect.poll(() => existsSync(file), { interval: 10 }).toBe(true);
    return JSON.parse(readFileSync(file, 'utf8')) as Record<string, number>;
  }

  /** The first round loads the code. What has grown with each later one is kept. */
  async function expectNoneKeptBy(round: () => Promise<unknown>): Promise<void> {
    await round();
    const before = await countAlive();
    for (let i = 0; i < ROUNDS; i++) await round();
    const findGrown = async () =>
      Object.entries(await countAlive())
        .filter(([place, count]) => count - (before[place] ?? 0) >= ROUNDS - 1)
        .map(([place]) => place);
    await expect.poll(findGrown, { timeout: 3_000 }).toEqual([]);
  }

  it.each(EACH_DRIVER)('by a %s client with a queue and an unsettled message', (_, driver) =>
    expectNoneKeptBy(async () => {
      const { client, name } = await openQueue(driver, broker);
      await client.send(name, 'taken', 'red');
      await client.send(name, 'waiting', 'blue');
      await take(await connect(driver, broker), name);
    }),
  );

  it("by AMQP's messages that are not durable, transactions, consumers and arguments", () =>
    expectNoneKeptBy(async () => {
      const client = await RawAmqp.open(broker.port('amqp'));
      onTestFinished(() => void client.socket.destroy());
      const name = newName();
      await client.declare(name, { arguments: table({ 'x-dead-letter-exchange': 'amq.fanout' }) });
      await client.bind(name, 'amq.headers', '', table({ colour: name }));
      client.publish(name, 'waiting');
      await client.declare(`${name}-empty`);
      await client.consume(`${name}-empty`, 'reader');
      await client.call(1, 'tx.select', {});
      client.publish(name, 'held', { properties: { messageId: 'first' } });
      client.publish(name, 'held', { properties: { messageId: 'second' } });
      await client.declare(name, { passive: true });
    }));

  it("by STOMP's transactions", () =>
    expectNoneKeptBy(async () => {
      const client = await RawStomp.open(broker.port('stomp'));
      onTestFinished(() => void client.socket.destroy());
      await client.call('CONNECT', ['accept-version:1.2']);
      client.send('BEGIN', ['transaction:open']);
      client.send('SEND', ['destination:/queue/held', 'transaction:open', 'colour:red'], 'held');
      await client.call('BEGIN', ['transaction:other', 'receipt:1']);
    }));
});
