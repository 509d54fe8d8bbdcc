import { join } from 'node:path';
import { connect } from 'amqplib';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { EVERY_LISTENER, spawnBroker } from '../../../support/broker/process.ts';
import { temporaryFolder } from '../../../support/harness/folder.ts';
import { freePort } from '../../../support/harness/free-port.ts';

const folder = temporaryFolder();
afterAll(() => folder.remove());
const until = (isDone: () => boolean | Promise<boolean>) =>
  vi.waitUntil(isDone, { timeout: 100_000, interval: 5 });

async function spawnAmqp(name: string, port = 0) {
  const environment = {
    ...EVERY_LISTENER,
    CONNECTORS_AMQP_ENABLE: 'true',
    CONNECTORS_AMQP_PORT: String(port),
  };
  const broker = await spawnBroker({ folder: join(folder.path, name), args: [], environment });
  onTestFinished(async () => {
    await broker.kill();
  });
  return {
    ...broker,
    url: `amqp://guest:guest@127.0.0.1:${broker.port('amqp')}`,
    api: `http://127.0.0.1:${broker.port('amqp-management')}/api`,
  };
}

async function channelTo(url: string) {
  const connection = await connect(url);
  connection.on('error', () => undefined);
  onTestFinished(() => connection.close().catch(() => undefined));
  const channel = await connection.createConfirmChannel();
  await channel.assertQueue('orders');
  return channel;
}

/** Publishes numbered messages while `goesOn`, and returns their count. */
async function produce(url: string, goesOn: (count: number) => boolean): Promise<number> {
  const channel = await channelTo(url);
  let count = 0;
  while (goesOn(count)) {
    for (let i = 0; i < 50; i++)
      channel.sendToQueue('orders', Buffer.from(String(count++)), { persistent: true });
    await channel.waitForConfirms();
  }
  return count;
}

async function consume(url: string): Promise<ReadonlySet<string>> {
  const seen = new Set<string>();
  await (
    await channelTo(url)
  ).consume('orders', (message) => seen.add(String(message?.content)), { noAck: true });
  return seen;
}

describe('A shovel', () => {
  it('loses nothing when either broker is killed', async () => {
    const [port, count] = [await freePort(), 10_000];
    let [own, other] = await Promise.all([spawnAmqp('own'), spawnAmqp('other', port)]);
    await produce(own.url, (sent) => sent < count);
    // The messages go to the other broker and come back, so it is a destination and a source.
    for (const [name, from, to, source, destination] of [
      ['out', 'amqp:///%2F', other.url, 'orders', 'over'],
      ['back', other.url, 'amqp:///new', 'over', 'orders'],
    ] as const) {
      await fetch(`${own.api}/vhosts/new`, { method: 'PUT', body: '{}' });
      const value = {
        'src-uri': from,
        'src-queue': source,
        'dest-uri': to,
        'dest-queue': destination,
        'src-prefetch-count': 20,
        'reconnect-delay': 0.05,
      };
      const answer = await fetch(`${own.api}/parameters/shovel/%2F/${name}`, {
        method: 'PUT',
        body: JSON.stringify({ value }),
      });
      expect(answer.status).toBe(201);
    }
    const arrived = async (least: number) =>
      ((await (await fetch(`${own.api}/queues/new/orders`)).json()) as { messages: number }).messages >=
      least;
    await until(() => arrived(500));
    await other.kill();
    other = await spawnAmqp('other', port);
    await until(() => arrived(3000));
    await own.kill();
    own = await spawnAmqp('own');
    const seen = await consume(`${own.url}/new`);
    await until(() => seen.size === count);
  }, 240_000);
});
