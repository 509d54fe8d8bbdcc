import { useBroker } from './support/brokers.ts';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Consumer, Delivery } from '../support/uniform-clients/client.ts';
import { PROTOCOLS } from '../support/uniform-clients/index.ts';
import { stompWs } from '../support/uniform-clients/stomp.ts';
import { depthOf, newName } from './support/clients.ts';

/* What the fault suites and the benchmarks need of the rig's clients, beyond the single messages of the other files. */

const broker = useBroker();
const endpoint = { port: (listener: string) => broker().address(listener).port };

async function takeSome(consumer: Consumer): Promise<Delivery[]> {
  const taken = await consumer.take(10, 1_000);
  return taken.length > 0 ? taken : takeSome(consumer);
}

describe.each([...PROTOCOLS, stompWs])('The client $name', (protocol) => {
  const { deadLetters, isLog } = protocol.guarantees;

  async function connect(signal?: AbortSignal) {
    const client = await protocol.connect(endpoint, signal);
    onTestFinished(() => client.close());
    return client;
  }

  it('creates a queue twice, and moves more messages than a batch or its prefetch holds', async () => {
    const client = await connect();
    const name = newName();
    for (let i = 0; i < 2; i++) await client.create(name, { isOrdered: true, leaseMs: 300_000 });
    const bodies = Array.from({ length: 25 }, (_, i) => `message ${i}`);
    await client.send(
      name,
      bodies.map((body) => ({ body, key: 'key', id: body.replace(' ', '-') })),
    );
    const consumer = await client.consume(name);
    const received: string[] = [];
    while (received.length < bodies.length) {
      const taken = await takeSome(consumer);
      expect(taken.filter(({ isRedelivered }) => isRedelivered)).toEqual([]);
      received.push(...taken.map(({ body }) => body.toString()));
      await consumer.ack(taken);
    }
    expect(received).toEqual(bodies);
    if (!isLog) await expect.poll(() => depthOf(broker(), protocol.channelOf(name))).toBe(0);
  });

  it('fails pending and later calls with a retryable error when it is cut', async () => {
    const controller = new AbortController();
    const client = await connect(controller.signal);
    const name = newName();
    await client.create(name);
    const pending = (await client.consume(name)).take(1, 20_000);
    controller.abort();
    await expect(pending).rejects.toSatisfy(protocol.isRetryable);
    await expect(client.send(name, [{ body: 'late' }])).rejects.toSatisfy(protocol.isRetryable);
  });

  it('removes what it has created', async () => {
    const client = await connect();
    const name = newName();
    await client.create(name);
    await client.send(name, [{ body: 'hello' }]);
    await expect.poll(() => depthOf(broker(), protocol.channelOf(name))).toBe(1);
    await client.remove(name);
    await expect.poll(() => depthOf(broker(), protocol.channelOf(name))).toBeUndefined();
  });

  if (deadLetters !== undefined)
    it(`dead-letters a message that is ${deadLetters}`, async () => {
      const client = await connect();
      const name = newName();
      const deadLetter = { name: newName(), maxDeliveries: 5 };
      await client.create(deadLetter.name);
      await client.create(name, { deadLetter, leaseMs: 300_000 });
      await client.send(name, [{ body: 'poison', deadLetter }]);
      const consumer = await client.consume(name);
      if (deadLetters === 'rejected') await consumer.reject!(await takeSome(consumer));
      else
        for (let i = 0; i < deadLetter.maxDeliveries; i++) await consumer.release(await takeSome(consumer));
      expect(await takeSome(await client.consume(deadLetter.name))).toMatchObject([
        { body: Buffer.from('poison') },
      ]);
    });
});
