import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { vi } from 'vitest';
import type { BrokerProcess } from '../../support/broker/process.ts';

/** Connects, creates resources whose names contain `name`, uses them, deletes them and disconnects. */
export type Life = (rig: Rig, name: string) => Promise<void>;

/** A broker process, and an HTTP server for its webhooks and pushes. */
export class Rig {
  readonly #broker: BrokerProcess;
  readonly #bodies = new Map<string, string[]>();
  readonly #server: Server = createServer((request, response) => {
    void text(request).then((body) => {
      response.end();
      this.#bodies.get(request.url!)?.push(body);
    });
  });

  constructor(broker: BrokerProcess) {
    this.#broker = broker;
  }

  async start(): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
  }

  stop(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  port(listener: string): number {
    return this.#broker.port(listener);
  }

  url(listener: string): string {
    return `http://127.0.0.1:${this.port(listener)}`;
  }

  /** `next` resolves with the body of the next request to `url`. */
  endpoint(name: string) {
    const bodies: string[] = [];
    this.#bodies.set(`/${name}`, bodies);
    return {
      url: `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/${name}`,
      async next(): Promise<string> {
        await vi.waitUntil(() => bodies.length > 0, { interval: 10, timeout: 60_000 });
        return bodies.shift()!;
      },
    };
  }

  async http(listener: string, method: string, path: string, body?: unknown): Promise<string> {
    const response = await fetch(this.url(listener) + path, {
      method,
      headers: {
        // Reading a snapshot blocks this process, which would then use a connection that the broker has closed.
        connection: 'close',
        ...(listener === 'amqp-management' && { authorization: `Basic ${btoa('guest:guest')}` }),
        ...(body !== undefined && { 'content-type': 'application/json' }),
      },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });
    const answer = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${answer}`);
    return answer;
  }
}
