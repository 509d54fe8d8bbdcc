import { setTimeout as sleep } from 'node:timers/promises';
import { Violation } from '../compare.js';
import type { KnownFault } from '../known-faults.js';
import { KINDS } from '../model/kinds/index.js';
import { Model } from '../model/model.js';
import type { Broker } from './broker.js';
import { TcpProxy, Webhooks } from './servers.js';

const POLL_MS_MAX = 100;

export interface Rules {
  readonly faults: readonly KnownFault[];
  /** How long a condition may stay false before that is a violation. Nothing passes because this time has run out. */
  readonly patienceMs: number;
}

/** What one run of a script works with. */
export class World {
  readonly broker: Broker;
  readonly rules: Rules;
  readonly model: Model;
  readonly webhooks = new Webhooks();
  readonly proxies = { source: new TcpProxy(), target: new TcpProxy() };
  /** The model's content of each log when a client last read it. */
  readonly readLogs = new Map<string, string>();
  readonly #clients = new Map<unknown, unknown>();
  readonly #closers: (() => unknown)[] = [];
  #isClosed = false;

  constructor(broker: Broker, rules: Rules) {
    this.broker = broker;
    this.rules = rules;
    this.model = new Model(KINDS, broker.setup);
  }

  /** The result of `open`, which is kept until the clients are closed. */
  shared<T>(open: (world: World) => T): T {
    if (!this.#clients.has(open)) this.#clients.set(open, open(this));
    return this.#clients.get(open) as T;
  }

  onClose(close: () => unknown): void {
    this.#closers.push(close);
  }

  async closeClients(): Promise<void> {
    this.#clients.clear();
    await Promise.allSettled(this.#closers.splice(0).map(async (close) => close()));
  }

  /** Points the proxies at the running broker, unless it is about to stop. */
  connectProxies(isRunning = true): void {
    const port = isRunning ? this.broker.port('amqp') : undefined;
    this.proxies.source.port = port;
    this.proxies.target.port = this.model.isTargetDown ? undefined : port;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const server of [this.webhooks, ...Object.values(this.proxies)]) server.close();
    await this.closeClients();
  }

  /** Waits until `find` finds no violation. Only the pauses count as waiting, so a slow machine gets more time. */
  async untilNo(find: () => Promise<Violation | undefined>): Promise<void> {
    for (let waitedMs = 0; ;) {
      const violation = await find();
      if (violation === undefined) return;
      if (waitedMs > this.rules.patienceMs || this.#isClosed) throw violation;
      const pauseMs = Math.min(2 + waitedMs / 2, POLL_MS_MAX);
      await sleep(pauseMs);
      waitedMs += pauseMs;
    }
  }

  until(what: string, test: () => boolean | Promise<boolean>): Promise<void> {
    return this.untilNo(async () =>
      (await test()) ? undefined : new Violation('stuck', `Waited in vain for ${what}`),
    );
  }
}
