import type { RegistryEntry } from '../../../core/registry/types.ts';
import type { MetricFamily } from '../../kit/connector.ts';
import { SHOVEL, SHOVEL_KIND, type ShovelRecord, type ShovelStatus } from '../model/shovels.ts';
import type { runAsUserOf, Shovel, ShovelContext } from './shovel.ts';
import { Supervisor } from '../../kit/delivery/supervisor.ts';
import { USER_KIND } from '../access/local-access.ts';
import { ON_CONTROLLER, type RoutingTarget } from '../../../core/ports/placement.ts';
import type { ListedClient, Suffice, Wants } from '../model/clients.ts';

type Definition = RegistryEntry<ShovelRecord>;

export type ShovelAction = 'settled' | 'restart';

export interface ClusterShovels {
  /** The shovel runs on the leader of this target. Undefined: not on this node. */
  placeOf(record: ShovelRecord): RoutingTarget | undefined;
  /** The last reported status of a shovel on another node. */
  statusOf(key: string): ShovelStatus | undefined;
  /** Has the other nodes wait for a shovel or restart it, and fetches the status of all their shovels. */
  askOthers(action: ShovelAction, key: string): Promise<void>;
}

export interface RemoteStats {
  /** Also adds the other nodes' counters and consumers to this node's. One that does not answer is left out, and soon if the others' clients `suffice`. */
  clients(query: URLSearchParams, wants: Wants, suffice?: Suffice): Promise<readonly ListedClient[]>;
  /** Fetches all counters and message counts, for a sample of the management API's history. */
  refresh(): Promise<unknown>;
}

/** What the APIs that manage the connector use: the context of its connections, and its shovels. */
export interface AdminContext extends ShovelContext {
  readonly shovels: RunningShovels;
  readonly remoteStats: RemoteStats | undefined;
}

/** Runs the shovels of the registry. Their code is loaded with the first one. */
export class RunningShovels {
  readonly #context: ShovelContext;
  readonly #cluster: ClusterShovels | undefined;
  readonly #workers: Supervisor<Definition, Shovel>;
  /** The forwarded messages that the history has already been told of. */
  readonly #sampled = new WeakMap<Shovel, number>();
  #paused: readonly Shovel[] | undefined;

  constructor(context: ShovelContext, cluster?: ClusterShovels) {
    const { broker, topology } = context;
    let code: { readonly Shovel: typeof Shovel; readonly runAsUserOf: typeof runAsUserOf } | undefined;
    this.#context = context;
    this.#cluster = cluster;
    this.#workers = new Supervisor<Definition, Shovel>(context, {
      kind: 'shovel',
      keys: () => broker.registry.list(SHOVEL_KIND).map(({ key }) => key),
      find: (key) => broker.registry.get<ShovelRecord>(SHOVEL_KIND, key),
      watch: (changed) => [
        broker.registry.watch(SHOVEL_KIND, changed),
        broker.registry.watch(USER_KIND, () => this.reviewAll()),
      ],
      placeOf: ({ value }) => (cluster === undefined ? ON_CONTROLLER : cluster.placeOf(value)),
      isSame: (before, now) => before.version === now.version,
      ownerOf: ({ value }) => code?.runAsUserOf(context, value),
      isExclusive: true,
      prepare: async () => (code = await import('./shovel.ts')),
      start: (definition, pause) => {
        // A virtual host that a client created by connecting is not stored.
        topology.vhosts.open(definition.value.vhost);
        return code && new code.Shovel(context, definition, pause, () => void this.restart(definition.key));
      },
    });
  }

  start(): void {
    this.#workers.start();
  }

  stop(graceMs = 0): Promise<void> {
    this.#paused = undefined;
    for (const shovel of this.#workers.all()) shovel.graceMs = Math.max(shovel.graceMs, graceMs);
    return this.#workers.stop();
  }

  /** Stops the shovels until `afterReset`, because they would report and declare again the queues that a reset removes. */
  beforeReset(): Promise<void> {
    if (this.#workers.isStarted) this.#paused = this.#workers.all();
    return this.#workers.stop();
  }

  async afterReset(): Promise<void> {
    const paused = this.#paused;
    if (paused === undefined) return this.restart();
    this.#paused = undefined;
    this.#workers.start();
    await Promise.all([this.settled(), ...paused.map((shovel) => shovel.cleanUp())]);
  }

  /** Call it when the place of a shovel, or the rights of its owner, may have changed. */
  reviewAll(): void {
    for (const { key } of this.#context.broker.registry.list(SHOVEL_KIND)) this.#workers.review(key);
  }

  /** Undefined until the shovel has been started. */
  statusOf(key: string): ShovelStatus | undefined {
    return this.#workers.get(key)?.status() ?? this.#cluster?.statusOf(key);
  }

  /** Those that run on this node. */
  statuses(): Record<string, ShovelStatus> {
    return Object.fromEntries(Array.from(this.#workers.entries(), ([key, shovel]) => [key, shovel.status()]));
  }

  /** Like `settled` or `restart`, on whichever node runs the shovel. */
  async everywhere(action: ShovelAction, key: string): Promise<void> {
    await Promise.all([this[action](key), this.#cluster?.askOthers(action, key)]);
  }

  /** Resolves when the changes so far, of one shovel or of all, have taken effect. */
  async settled(key?: string): Promise<void> {
    await this.#workers.settled(key);
    for (const [one, shovel] of [...this.#workers.entries()]) if ((key ?? one) === one) await shovel.prepared;
  }

  /** Stops one shovel or all, and starts those that the registry still has. */
  async restart(key?: string): Promise<void> {
    await this.#workers.restart(key);
    await this.settled(key);
  }

  *takePublishCounts(): Iterable<{ kind: string; id: string; count: number }> {
    for (const [id, shovel] of this.#workers.entries()) {
      const { forwarded } = shovel.status();
      const count = forwarded - (this.#sampled.get(shovel) ?? 0);
      this.#sampled.set(shovel, forwarded);
      if (count > 0) yield { kind: SHOVEL, id, count };
    }
  }

  metrics(): readonly MetricFamily[] {
    if (this.#workers.size === 0) return [];
    const all = Array.from(this.#workers.entries(), ([, shovel]) => ({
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
}
