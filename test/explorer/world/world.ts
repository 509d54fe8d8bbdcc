import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, Endpoint, Guarantees } from '../../support/uniform-clients/client.ts';
import { Violation } from '../compare.ts';
import type { KnownFault } from '../known-faults.ts';
import { KINDS } from '../model/kinds/index.ts';
import { Model } from '../model/model.ts';
import type { Broker } from './broker.ts';
import { TcpProxy, Webhooks } from './servers.ts';

const POLL_MS_MAX = 100;

export interface Rules {
  readonly faults: readonly KnownFault[];
  /** How long a condition may stay false before that is a violation. Nothing passes because this time has run out. */
  readonly patienceMs: number;
}

/** A protocol of the rig, or something else that connects like one. */
export interface Connector<C> {
  readonly connect: (endpoint: Endpoint) => Promise<C>;
  readonly guarantees?: Guarantees;
}

type Connected = Pick<Client, 'cut'>;

/** What one run of a script works with. */
export class World {
  readonly broker: Broker;
  readonly rules: Rules;
  readonly model: Model;
  readonly webhooks = new Webhooks();
  readonly proxies = { source: new TcpProxy(), target: new TcpProxy() };
  /** The model's content of each log when a client last read it. */
  readonly readLogs = new Map<string, string>();
  readonly #clients: Connected[] = [];
  readonly #lasting: Connected[] = [];
  readonly #shared = new Map<unknown, Connected>();
  #spare: World | undefined;
  #isClosed = false;

  constructor(broker: Broker, rules: Rules, kinds = KINDS) {
    this.broker = broker;
    this.rules = rules;
    this.model = new Model(kinds, { ...broker.setup, startedAt: broker.now() });
  }

  /** The steps share a client whose connection holds no state. Any other client is a new one. */
  async connect<C extends Connected>(protocol: Connector<C>): Promise<C> {
    if (this.#shared.has(protocol)) return this.#shared.get(protocol) as C;
    const client = await protocol.connect(this.broker);
    this.#clients.push(client);
    if (protocol.guarantees?.settlesAnywhere) this.#shared.set(protocol, client);
    return client;
  }

  /** A client that `cutClients` leaves alone, so that it is still connected when the broker stops. */
  async connectUntilEnd<C extends Connected>(protocol: Connector<C>): Promise<C> {
    const client = await protocol.connect(this.broker);
    this.#lasting.push(client);
    return client;
  }

  /** Cuts the client after the work, unless it is shared. */
  async use<C extends Connected, T>(protocol: Connector<C>, work: (client: C) => Promise<T>): Promise<T> {
    const client = await this.connect(protocol);
    return work(client).finally(() => {
      if (!this.#shared.has(protocol)) client.cut();
    });
  }

  cutClients(): void {
    this.#shared.clear();
    for (const client of this.#clients.splice(0)) client.cut();
  }

  /** Points the proxies at the running broker, unless it is about to stop. */
  connectProxies(isRunning = true): void {
    const port = isRunning ? this.broker.port('amqp') : undefined;
    this.proxies.source.port = port;
    this.proxies.target.port = this.model.isTargetDown ? undefined : port;
  }

  /** A world around `Broker.spare`, which is closed with this one. */
  spare(): World {
    return (this.#spare ??= new World(this.broker.spare(), this.rules));
  }

  /** Ends the spare world and its broker, so that the next one can have other settings. */
  async removeSpare(): Promise<void> {
    this.#spare?.close();
    this.#spare = undefined;
    await this.broker.removeSpare();
  }

  close(): void {
    this.#spare?.close();
    this.#isClosed = true;
    for (const server of [this.webhooks, ...Object.values(this.proxies)]) server.close();
    for (const client of this.#lasting) client.cut();
    this.cutClients();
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
