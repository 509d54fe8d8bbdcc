import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import type { LinesConfig } from './config.ts';

/** One connection of the Lines protocol. */
export class LinesClient {
  readonly closed: Promise<unknown>;
  readonly #socket: Socket;
  readonly #answers: AsyncIterator<string, undefined>;

  /** Takes a port on loopback, or a socket with TLS. */
  constructor(to: number | Socket) {
    this.#socket = typeof to === 'number' ? connect(to, '127.0.0.1') : to;
    const lines = createInterface({ input: this.#socket }).on('error', () => undefined);
    this.#answers = lines[Symbol.asyncIterator]();
    this.closed = once(this.#socket, 'close').catch(() => undefined);
  }

  /** Resolves with the answer, and rejects if the connection ends first. */
  async ask(line: string): Promise<string> {
    this.#socket.write(`${line}\n`);
    const { value } = await this.#answers.next();
    if (value === undefined) throw new Error('The connection was closed');
    return value;
  }

  close(): void {
    this.#socket.destroy();
  }
}

/** Sends requests on a new connection, and returns the answer to the first one. */
export async function askLines(running: RunningBroker, line: string, ...more: string[]): Promise<string> {
  const client = new LinesClient(running.address('lines').port);
  try {
    const answer = await client.ask(line);
    for (const next of more) await client.ask(next);
    return answer;
  } finally {
    client.close();
  }
}

/** A configuration with this connector on a free port. The published type does not know it. */
export function linesConfig(lines: Partial<LinesConfig>): ConfigOverrides {
  return {
    host: '127.0.0.1',
    api: { port: 0 },
    connectors: { lines: { port: 0, ...lines } },
  } as ConfigOverrides;
}
