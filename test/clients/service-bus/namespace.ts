import { ServiceBusClient, type ServiceBusClientOptions } from '@azure/service-bus';
import { expect, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { startServer, urlOf, type ServerOptions } from '../../support/broker/server.ts';
import { clusterUrl } from '../../support/cluster/test-cluster.ts';

/** A cluster has no test API, so the tests that move the clock or inject faults run only on a single node. */
export const HAS_TEST_API = clusterUrl === undefined;

let entityCount = 0;

/** Sets up a broker's entities, clock and faults through the admin API. */
export class Namespace {
  readonly #server: () => RunningBroker;

  constructor(server: () => RunningBroker) {
    this.#server = server;
  }

  get port(): number {
    return this.#server().address('service-bus').port;
  }

  /** A client that is closed after the test, and that does not retry unless `options` say so. */
  client(options: ServiceBusClientOptions = {}, name = 'any', key = 'secret'): ServiceBusClient {
    const client = new ServiceBusClient(
      `Endpoint=sb://127.0.0.1:${this.port};SharedAccessKeyName=${name};SharedAccessKey=${key};UseDevelopmentEmulator=true;`,
      { retryOptions: { maxRetries: 0 }, ...options },
    );
    onTestFinished(() => client.close());
    return client;
  }

  async api<T>(method: string, path: string, body?: object): Promise<T> {
    const response = await fetch(`${urlOf(this.#server(), 'api')}/api/v1/${path}`, {
      method,
      ...(body && { body: JSON.stringify(body), headers: { 'content-type': 'application/json' } }),
    });
    const text = await response.text();
    expect(response.ok, text).toBe(true);
    return (text === '' ? undefined : JSON.parse(text)) as T;
  }

  /** Resolves with the name of the new entity. */
  async create(kind: 'queue' | 'topic' | 'subscription', definition: object = {}): Promise<string> {
    const name = `Entity-${++entityCount}`;
    await this.api('POST', `resources/servicebus-${kind}`, { name, ...definition });
    return name;
  }

  /** Moves the test clock, and resolves with its time. */
  async advance(advanceMs: number): Promise<number> {
    const { now } = await this.api<{ now: number | string }>('POST', 'test/clock', { advanceMs });
    return new Date(now).getTime();
  }

  async fault(name: string, kind: string, operation: string): Promise<void> {
    await this.api('POST', 'test/faults', {
      channel: `servicebus.${name.toLowerCase()}`,
      kind,
      operation,
      count: 1,
    });
  }
}

/** A broker of its own with the queue `q`. */
export async function ownServer(
  options: ServerOptions,
  keys: { name: string; key: string; rights?: ('Send' | 'Listen')[] }[] = [],
) {
  const config = { ...options.config, connectors: { serviceBus: { queues: [{ name: 'q' }], keys } } };
  const running = await startServer({ ...options, connectors: ['service-bus'], alone: true, config });
  onTestFinished(() => running.stop(0));
  return { running, port: running.address('service-bus').port };
}
