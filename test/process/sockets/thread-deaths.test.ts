// The whole broker with real clients, while its I/O threads die.
import { describe, expect, it, onTestFinished } from 'vitest';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import type { Client, Protocol } from '../../support/uniform-clients/client.ts';
import { PROTOCOLS } from '../../support/uniform-clients/index.ts';
import { metricsOf, startServer } from '../../support/broker/server.ts';
import { watchWorkers } from './listener.ts';

async function start(threads: number) {
  const workers = watchWorkers();
  const server = await startServer({
    alone: true,
    config: {
      io: { threads },
      connectors: { stomp: { enable: true }, kafka: { groupInitialRebalanceDelayMs: 0 } },
    },
  });
  onTestFinished(() => server.stop(0));
  const connect = async <C extends Client>(protocol: Protocol<C>): Promise<C> => {
    const client = await protocol.connect({ port: (name) => server.address(name).port });
    onTestFinished(() => client.cut());
    return client;
  };
  const running = async (): Promise<number> =>
    (await metricsOf(server).catch(() => '')).match(/^polymq_io_thread_connections\{/gm)?.length ?? 0;
  expect(await running()).toBe(threads);
  return {
    connect,
    /** Ends the threads that have run from the start, and waits for their replacements. */
    killThreads: async (): Promise<void> => {
      await Promise.all(workers.slice(0, threads).map((worker) => worker.terminate()));
      await expect.poll(running).toBe(threads);
    },
  };
}

describe('a broker whose I/O threads die', () => {
  it('loses no confirmed message in any protocol', async () => {
    const { connect, killThreads } = await start(2);
    const ledgers: { protocol: Protocol; name: string; client: Client; confirmed: Set<string> }[] = [];
    // One at a time, so that no client's deadline passes while the other connectors load.
    for (const [i, protocol] of PROTOCOLS.entries()) {
      const name = `queue-${i}-x`;
      const client = await connect(protocol);
      await client.create(name);
      ledgers.push({ protocol, name, client, confirmed: new Set<string>() });
    }
    let isSending = true;
    const sending = ledgers.map(async ({ client, name, confirmed }) => {
      while (isSending) {
        const body = `message-${confirmed.size}`;
        await client.send(name, [{ body, id: body }]);
        confirmed.add(body);
      }
    });
    const ended = Promise.allSettled(sending);
    await expect.poll(() => ledgers.every(({ confirmed }) => confirmed.size >= 3)).toBe(true);
    await killThreads();
    isSending = false;
    for (const { client } of ledgers) client.cut();
    await ended;
    for (const { protocol, name, confirmed } of ledgers) {
      const consumer = await (await connect(protocol)).consume(name, { from: 0 });
      const missing = async (): Promise<string[]> => {
        const deliveries = await consumer.take(10, 200);
        for (const { body } of deliveries) confirmed.delete(body.toString());
        if (deliveries.length > 0) await consumer.ack(deliveries);
        return [...confirmed];
      };
      await expect.poll(missing, { interval: 1, timeout: 60_000, message: protocol.name }).toEqual([]);
    }
  });

  it('does not count the deliveries that their consumers held', async () => {
    const { connect, killThreads } = await start(1);
    const first = await connect(amqp);
    const oneDelivery = { 'x-queue-type': 'quorum', 'x-delivery-limit': 0 };
    await first.channel.assertQueue('jobs', { arguments: oneDelivery });
    await first.send('jobs', [{ body: 'job' }]);
    expect(await (await first.consume('jobs')).take(1, 60_000)).toHaveLength(1);
    await killThreads();
    expect(await (await (await connect(amqp)).consume('jobs')).take(1, 30_000)).toHaveLength(1);
  });
});
