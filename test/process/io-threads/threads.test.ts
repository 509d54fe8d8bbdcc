import { readdirSync } from 'node:fs';
import { describe, expect, it, vi } from 'vitest';
import { IO_THREAD_LIMITS } from '../../../src/transport/net/threads/io-threads.js';
import { ListeningPort } from '../../../src/transport/net/threads/listening-port.js';
import { ThreadSocket } from '../../../src/transport/net/threads/thread-socket.js';
import { closeOf, expectToCarry, startListener, watchWorkers } from './listener.js';

const { connectionsToStart, replacementsMax } = IO_THREAD_LIMITS;

describe('automatic I/O threads', () => {
  it.each([
    { count: 0, expected: [] },
    { count: 1, expected: [1] },
  ])(
    'start only with many open connections, if the machine has room for $count',
    async ({ count, expected }) => {
      const { open, threads } = await startListener(undefined, {}, count);
      const gone = await open();
      gone.server.destroy();
      await closeOf(gone.server);
      const [early] = await Promise.all(Array.from({ length: connectionsToStart - 1 }, () => open()));
      await threads.takeOver();
      expect(threads.connections).toEqual([]);
      await open();
      await threads.takeOver();
      await expectToCarry(await open());
      expect(threads.connections).toEqual(expected);
      await expectToCarry(early!);
    },
  );
});

describe('I/O threads', () => {
  it('stay off, and say so, if the port cannot be passed to them', async () => {
    const { describe: original } = Object.getOwnPropertyDescriptors(ListeningPort.prototype);
    vi.spyOn(ListeningPort.prototype, 'describe').mockImplementation(function (this: ListeningPort) {
      // A file descriptor that is not a TCP socket.
      return { ...original.value!.call(this), fd: 0 };
    });
    const { open, threads, lines } = await startListener(2);
    expect(lines.at(-1)).toMatch(/^Cannot pass the ports to I\/O threads.*IO_THREADS=0/);
    expect(threads.connections).toEqual([]);
    await expectToCarry(await open());
  });

  it('lose only the connections of one that dies, and replace it', async () => {
    const workers = watchWorkers();
    const { open, threads, lines } = await startListener(2);
    const pairs = [];
    while (threads.connections.includes(0)) pairs.push(...(await Promise.all([open(), open(), open()])));
    const [lost, kept] = threads.connections;
    await workers[0]!.terminate();
    await threads.takeOver();
    expect(threads.connections).toEqual([kept, 0]);
    expect(lines).toContainEqual(expect.stringMatching(/has died.*A new thread replaces it/));
    expect(pairs.filter(({ server }) => server.destroyed)).toHaveLength(lost!);
    for (const pair of pairs) {
      if (!pair.server.destroyed) await expectToCarry(pair);
      else await expect.poll(() => pair.client.resume().readableEnded).toBe(true);
    }
    await workers[1]!.terminate();
    await expectToCarry(await open());
  });

  it('keep the port when the only one dies, and leave it to the main thread after too many deaths', async () => {
    const workers = watchWorkers();
    const { open, threads, lines } = await startListener(1);
    for (let i = 0; i <= replacementsMax; i++) {
      expect((await open()).server).toBeInstanceOf(ThreadSocket);
      await workers[i]!.terminate();
      await threads.takeOver();
    }
    expect(lines.at(-1)).toContain('It is not replaced until the broker restarts');
    expect(threads.connections).toEqual([]);
    await expectToCarry(await open());
  });

  it.skipIf(process.platform !== 'linux')('leave no file descriptor behind', async () => {
    const countAfterRun = async (): Promise<number> => {
      const { open, listener, threads } = await startListener(2, { host: 'localhost' });
      const { client } = await open();
      await listener.stop();
      await threads.stop();
      await closeOf(client.destroy());
      return readdirSync('/proc/self/fd').length;
    };
    expect(await countAfterRun()).toBe(await countAfterRun());
  });
});
