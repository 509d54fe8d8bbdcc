import { Readable } from 'node:stream';
import { expect } from 'vitest';
import { runProgram } from '../../../src/app/cli/program.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import type { Broker } from '../../../src/core/broker-api.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { startServer } from './server.ts';

/** Imports a backup into a new store, and starts a broker on it. */
export async function restore(file: string, connectors: readonly 'aws'[] = []): Promise<RunningBroker> {
  const folder = `${file}.store`;
  let error = '';
  await runProgram(['store', 'import', file], {
    environment: { STORE_PATH: folder },
    out: () => undefined,
    error: (text) => (error += text),
    input: () => Readable.from([]),
    clock: new SystemClock(),
  });
  expect(error).toBe('');
  return startServer({ connectors, folder, alone: true });
}

/** The bodies of a queue's messages, in any state. */
export async function bodiesIn(broker: Broker, queue: string): Promise<string[]> {
  const states = ['ready', 'delayed', 'in-flight'] as const;
  const messages = await Promise.all(
    states.map((state) => broker.peek(channelName(queue), 100_000, { state })),
  );
  return messages.flat().map(({ message }) => Buffer.from(message.body).toString());
}
