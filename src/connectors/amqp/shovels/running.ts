import type { RegistryEntry } from '../../../core/registry/types.js';
import type { MetricFamily } from '../../kit/connector.js';
import { SHOVEL, SHOVEL_KIND, type ShovelRecord, type ShovelStatus } from '../model/shovels.js';
import type { Shovel, ShovelContext } from './shovel.js';
import { ownBrokerOf } from '../../../core/access/own-authority.js';
import { USER_KIND } from '../access/local-access.js';
import type { ShovelAction } from '../topology/sharing.js';

/** What the APIs that manage the connector use: the context of its connections, and its shovels. */
export interface AdminContext extends ShovelContext {
  readonly shovels: RunningShovels;
}

/** Runs the shovels of the registry. Their code is loaded with the first one. */
export class RunningShovels {
  readonly #context: ShovelContext;
  readonly #running = new Map<string, Shovel>();
  /** The last of the starts and stops of each shovel, which run one after another. */
  readonly #steps = new Map<string, Promise<void>>();
  /** The forwarded messages that the history has already been told of. */
  readonly #sampled = new WeakMap<Shovel, number>();
  #unwatch: (() => void) | undefined;

  constructor(context: ShovelContext) {
    this.#context = context;
  }

  start(): void {
    if (this.#unwatch !== undefined) return;
    const { registry } = this.#context.broker;
    const stops = [
      registry.watch(SHOVEL_KIND, (key) => void this.restart(key)),
      registry.watch(USER_KIND, () => {
        for (const { rights } of this.#running.values()) rights.check();
      }),
    ];
    this.#unwatch = () => {
      for (const stop of stops) stop();
    };
    for (const { key } of registry.list(SHOVEL_KIND)) void this.restart(key);
  }

  async stop(): Promise<void> {
    this.#unwatch?.();
    this.#unwatch = undefined;
    await this.restartAll();
  }

  /** Undefined until the shovel has been started. */
  statusOf(key: string): ShovelStatus | undefined {
    return this.#running.get(key)?.status() ?? this.#context.topology.sharing.shovelStatus(key);
  }

  /** Those that run on this node. */
  statuses(): Record<string, ShovelStatus> {
    return Object.fromEntries(Array.from(this.#running, ([key, shovel]) => [key, shovel.status()]));
  }

  /** Starts and stops the shovels whose source has changed its leader. */
  follow(): void {
    if (this.#unwatch === undefined) return;
    for (const { key } of this.#context.broker.registry.list(SHOVEL_KIND))
      if (!this.#steps.has(key) && this.#runsHere(key) !== this.#running.has(key)) void this.restart(key);
  }

  #runsHere(key: string): boolean {
    const entry = this.#entryOf(key);
    return entry !== undefined && this.#context.topology.sharing.runsShovel(entry.value);
  }

  /** Like `settled` or `restart`, on whichever node runs the shovel. */
  async everywhere(action: ShovelAction, key: string): Promise<void> {
    await Promise.all([this[action](key), this.#context.topology.sharing.afterShovel(action, key)]);
  }

  /** Resolves when the changes of the shovel so far have taken effect. */
  async settled(key: string): Promise<void> {
    await this.#steps.get(key);
  }

  /** Stops the shovel, and starts it as the registry has it then, if it still does. */
  restart(key: string): Promise<void> {
    return this.#inTurn(key, async () => {
      const before = this.#running.get(key);
      await before?.stop(this.#entryOf(key)?.value.copyQueue !== before.record.copyQueue);
      this.#running.delete(key);
      if (this.#unwatch === undefined || !this.#runsHere(key)) return;
      const { Shovel } = await import('./shovel.js');
      const entry = this.#entryOf(key);
      if (entry === undefined) return;
      // A virtual host that a client created by connecting is not stored.
      this.#context.topology.vhosts.open(entry.value.vhost);
      const shovel: Shovel = new Shovel(this.#context, entry.value, {
        onFinished: () => void this.#finish(shovel, entry),
        onRightsChanged: () => void this.restart(key),
      });
      this.#running.set(key, shovel);
      await shovel.prepared;
    });
  }

  async restartAll(): Promise<void> {
    const keys = new Set([...this.#running.keys(), ...this.#steps.keys()]);
    await Promise.all(Array.from(keys, (key) => this.restart(key)));
  }

  *takePublishCounts(): Iterable<{ kind: string; id: string; count: number }> {
    for (const [id, shovel] of this.#running) {
      const { forwarded } = shovel.status();
      const count = forwarded - (this.#sampled.get(shovel) ?? 0);
      this.#sampled.set(shovel, forwarded);
      if (count > 0) yield { kind: SHOVEL, id, count };
    }
  }

  metrics(): readonly MetricFamily[] {
    if (this.#running.size === 0) return [];
    const all = Array.from(this.#running.values(), (shovel) => ({
      labels: { vhost: shovel.record.vhost, shovel: shovel.record.name },
      ...shovel.status(),
    }));
    return [
      {
        name: 'polymq_shovel_messages_total',
        help: 'Number of messages that the destination of a shovel has confirmed.',
        type: 'counter',
        samples: all.map(({ labels, forwarded }) => ({ labels, value: forwarded })),
      },
      {
        name: 'polymq_shovel_waiting',
        help: '1 while a shovel lacks a connection or holds messages back, and otherwise 0.',
        type: 'gauge',
        samples: all.map(({ labels, reason }) => ({ labels, value: reason === undefined ? 0 : 1 })),
      },
    ];
  }

  /** The definition is deleted after the acknowledgements have been sent, so whoever sees it gone finds the source settled. */
  #finish(shovel: Shovel, { key, version }: RegistryEntry<ShovelRecord>): Promise<void> {
    return this.#inTurn(key, async () => {
      if (this.#running.get(key) !== shovel || this.#entryOf(key)?.version !== version) return;
      await shovel.stop(false);
      await ownBrokerOf(this.#context).change([{ do: 'remove', kind: SHOVEL_KIND, key, expected: version }]);
    });
  }

  #entryOf(key: string): RegistryEntry<ShovelRecord> | undefined {
    return this.#context.broker.registry.get<ShovelRecord>(SHOVEL_KIND, key);
  }

  #inTurn(key: string, step: () => Promise<void>): Promise<void> {
    const done = (this.#steps.get(key) ?? Promise.resolve())
      .then(step)
      .catch((error: unknown) =>
        this.#context.log.error('Failed to start, stop or delete a shovel', { shovel: key, error }),
      )
      .then(() => {
        if (this.#steps.get(key) === done) this.#steps.delete(key);
      });
    this.#steps.set(key, done);
    return done;
  }
}
