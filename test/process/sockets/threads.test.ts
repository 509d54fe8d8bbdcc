import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import type { Socket } from 'node:net';
import { Worker } from 'node:worker_threads';
import { describe, expect, it, vi } from 'vitest';
import { IO_THREAD_LIMITS } from '../../../src/transport/net/threads/io-threads.ts';
import { READ_BYTES_MAX, THREAD_LIMITS } from '../../../src/transport/net/threads/protocol.ts';
import { pollThreadsOf, ThreadSocket } from '../../../src/transport/net/threads/thread-socket.ts';
import { closeOf, expectToCarry, startListener, watchWorkers } from './listener.ts';

const { connectionsToStart, replacementsMax } = IO_THREAD_LIMITS;
const { inputWindowBytes, burstsBytesMax, burstBytesMax, burstsPart, openBatchesMax } = THREAD_LIMITS;

async function readAsFarAsAllowed(server: Socket): Promise<void> {
  for (let i = 0; i < 50; i++) await pollThreadsOf([server]);
}

describe('automatic I/O threads', () => {
  it.each([
    { count: 0, expected: [] },
    { count: 1, expected: [1] },
  ])(
    'start only with many open connections, if the machine has room for $count',
    async ({ count, expected }) => {
      const { open, threads } = await startListener(undefined, {}, { automaticCount: count });
      const gone = await open();
      await closeOf(gone.server.destroy());
      const [early] = await Promise.all(Array.from({ length: connectionsToStart - 1 }, () => open()));
      expect(threads.connections).toEqual([]);
      await expectToCarry(await open());
      expect(threads.connections).toEqual(expected);
      await expectToCarry(early!);
    },
  );
});

describe('I/O threads', () => {
  it('give a connection to the one that has the fewest', async () => {
    const { open, threads } = await startListener(2);
    const pairs = [await open(), await open(), await open(), await open()];
    expect(threads.connections).toEqual([2, 2]);
    pairs[1]!.server.destroy();
    pairs[3]!.server.destroy();
    await open();
    await open();
    expect(threads.connections).toEqual([2, 2]);
  });

  it('get no connection that is over the limit', async () => {
    const { open, dial, threads, listener } = await startListener(1, { connectionsMax: 1 });
    await open();
    const refused = dial();
    await once(refused.resume(), 'end');
    refused.destroy();
    expect([threads.connections, listener.refusedConnections]).toEqual([[1], 1]);
  });

  it('close a connection whose socket cannot be moved, and take the next', async () => {
    const { open, threads } = await startListener(1);
    const { postMessage } = Object.getOwnPropertyDescriptors(Worker.prototype);
    vi.spyOn(Worker.prototype, 'postMessage')
      .mockImplementationOnce(postMessage.value!)
      .mockImplementationOnce(() => {
        throw new Error('Too many open files');
      });
    const lost = await open();
    await once(lost.client.resume(), 'end');
    await expect.poll(() => lost.server.destroyed).toBe(true);
    await expectToCarry(await open());
    expect(threads.connections).toEqual([1]);
  });

  it('lose only the connections of one that dies, and replace it', async () => {
    const workers = watchWorkers();
    const { open, threads, lines } = await startListener(2);
    const [lost, kept] = [await open(), await open()];
    const closed = Promise.all([closeOf(lost.server), once(lost.client.resume(), 'end')]);
    await workers[0]!.terminate();
    expect(threads.connections).toEqual([1, 0]);
    expect(lines).toContainEqual(expect.stringMatching(/has died.*A new thread replaces it/));
    await closed;
    await expectToCarry(kept);
    await expectToCarry(await open());
    expect(threads.connections).toEqual([1, 1]);
  });

  it('leave new connections to the main thread after too many deaths', async () => {
    const workers = watchWorkers();
    const { open, threads, lines } = await startListener(1);
    for (let i = 0; i <= replacementsMax; i++) {
      const { client, server } = await open();
      expect(server).toBeInstanceOf(ThreadSocket);
      // A replacement is still starting, so its socket is on the way to it.
      await Promise.all([workers[i]!.terminate(), once(client.resume(), 'end')]);
    }
    expect(lines.at(-1)).toContain('It is not replaced until the broker restarts');
    expect(threads.connections).toEqual([]);
    await expectToCarry(await open());
  });

  it.skipIf(process.platform !== 'linux')('leave no file descriptor behind', async () => {
    const countAfterRun = async (): Promise<number> => {
      const { open, listener, threads } = await startListener(1);
      const { client } = await open();
      await listener.stop();
      await threads.stop();
      await closeOf(client.destroy());
      return readdirSync('/proc/self/fd').length;
    };
    expect(await countAfterRun()).toBe(await countAfterRun());
  });
});

describe("an I/O thread's input", () => {
  it("lets the main thread's turn end, although more arrives whenever it is handled", async () => {
    const { server, client } = await (await startListener(1)).open();
    const readsOfTurn = Promise.withResolvers<number>();
    let reads = 0;
    client.setNoDelay().write('.');
    server.on('data', () => {
      if (++reads === 1) setImmediate(() => readsOfTurn.resolve(reads));
      if (reads > 2 * openBatchesMax) return;
      client.write('.');
      // Meanwhile the thread reads that byte.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 30);
    });
    expect(await readsOfTurn.promise).toBeLessThanOrEqual(openBatchesMax);
  });

  it('is read in a burst, so that a client may send and reset its connection before the main thread has a turn', async () => {
    const { open, memory } = await startListener(1);
    const { server, client } = await open();
    const bytes = burstBytesMax / 2;
    client.write(Buffer.alloc(bytes));
    await expect.poll(() => server.bytesRead).toBe(bytes);
    expect(memory.connections.heldBytes).toBe(bytes - inputWindowBytes - READ_BYTES_MAX);
    server.resume();
    await expect.poll(() => memory.connections.heldBytes).toBe(0);
  });

  it.each([
    { memoryBytes: Infinity, bytesMax: burstsBytesMax },
    { memoryBytes: (2 * burstBytesMax) / burstsPart, bytesMax: 2 * burstBytesMax },
  ])('has one limit of $bytesMax bytes for all bursts, which a close frees', async (limits) => {
    const { memoryBytes, bytesMax } = limits;
    const { open, memory } = await startListener(1, {}, { memoryBytes });
    const pairs = await Promise.all(Array.from({ length: (3 * bytesMax) / burstBytesMax }, () => open()));
    const readBytes = (): number => pairs.reduce((sum, { server }) => sum + server.bytesRead, 0);
    for (const { client } of pairs) client.write(Buffer.alloc(2 * burstBytesMax));
    await expect.poll(readBytes).toBeGreaterThanOrEqual(bytesMax);
    await readAsFarAsAllowed(pairs[0]!.server);
    expect(readBytes()).toBeLessThanOrEqual(bytesMax + pairs.length * (inputWindowBytes + READ_BYTES_MAX));
    expect(memory.connections.heldBytes).toBeLessThanOrEqual(bytesMax);
    await Promise.all(pairs.map(({ server }) => closeOf(server.destroy())));
    expect(memory.connections.heldBytes).toBe(0);
    const { server, client } = await open();
    await pollThreadsOf([server]);
    client.write(Buffer.alloc(burstBytesMax / 2));
    await expect.poll(() => server.bytesRead).toBe(burstBytesMax / 2);
  });
});
