/* A listener without a protocol. The tests act as both its clients and its connector. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { Worker } from 'node:worker_threads';
import { expect, onTestFinished } from 'vitest';
import { SystemClock } from '../../../src/base/clock.ts';
import { MemoryAccount } from '../../../src/base/memory/account.ts';
import { TcpListener, type TcpListenerOptions } from '../../../src/transport/net/tcp-listener.ts';
import { IoThreads } from '../../../src/transport/net/threads/io-threads.ts';
import { watchedLog } from '../../support/harness/internal-errors.ts';

export const HOST = '127.0.0.1';

/** The threads that start from now on. Ending one is what a crash in it does. */
export function watchWorkers(): Worker[] {
  const workers: Worker[] = [];
  const note = (worker: Worker): void => void workers.push(worker);
  process.on('worker', note);
  onTestFinished(() => void process.off('worker', note));
  return workers;
}

export function closeOf(socket: Socket): Promise<boolean> {
  return new Promise((resolve) => socket.on('error', () => undefined).once('close', resolve));
}

export async function startListener(
  count: number | undefined,
  more: Partial<TcpListenerOptions> = {},
  { automaticCount = 0, memoryBytes = Infinity } = {},
) {
  const lines: string[] = [];
  const note = (message: string): void => void lines.push(message);
  const log = watchedLog({ info: note, warn: note, error: note });
  const clock = new SystemClock();
  const threads = new IoThreads({ count, automaticCount: () => automaticCount, memoryBytes, log });
  const memory = new MemoryAccount(clock);
  const accepted: Socket[] = [];
  const listener = new TcpListener({
    host: HOST,
    port: 0,
    connectionsMax: 0,
    clock,
    log,
    memory,
    threads,
    accept(socket) {
      // The gate has put back the first bytes of a plain client.
      if (socket.readableFlowing === true) socket.pause();
      accepted.push(socket.on('error', () => undefined));
      return { drain: () => socket.destroySoon(), destroy: () => socket.destroy() };
    },
    ...more,
  });
  onTestFinished(async () => {
    await listener.stop();
    await threads.stop();
    memory.stop();
  });
  const port = await listener.start();
  const dial = (): Socket => connect({ host: HOST, port, allowHalfOpen: true });
  return {
    listener,
    threads,
    memory,
    lines,
    port,
    dial,
    /** Opens a connection, and returns both of its ends. */
    open: async (client: Socket = dial()): Promise<{ client: Socket; server: Socket }> => {
      onTestFinished(() => void client.destroy());
      await once(client, 'connect');
      client.on('error', () => undefined);
      const find = () => accepted.findLast(({ remotePort }) => remotePort === client.localPort);
      await expect.poll(find, { interval: 1 }).toBeDefined();
      return { client, server: find()! };
    },
  };
}

export async function expectToCarry({ client, server }: { client: Socket; server: Socket }): Promise<void> {
  client.write('ping');
  expect(String((await once(server, 'data'))[0])).toBe('ping');
  server.write('pong');
  expect(String((await once(client, 'data'))[0])).toBe('pong');
}
