import { realTime, type Timer } from '../../base/clock.ts';
import { BrokerError } from '../../core/errors.ts';
import { LocalSource, RETRY_MS } from './local-source.ts';
import { LocalTarget } from './local-target.ts';
import type { RouteParts } from './parts.ts';
import { findRoute, ROUTE_KIND, INTERNAL_SUBSCRIPTION_KIND, type RouteRecord } from './records.ts';
import { Route } from './route.ts';
import { closeInternalSubscriptions } from './internal-subscriptions.ts';
import type { RouteCounts } from './forward.ts';
import type { InternalSubscriptionRecord } from '../../connectors/kit/resources/route-records.ts';
import { NameWatch } from './name-watch.ts';
import { Readers } from './readers.ts';
import { isSameRoute, ResolvedEndpoints } from './resolved-endpoints.ts';
import { localSharing, type OwnRoute, type OwnRoutes, type Sharing } from './sharing.ts';
import { Supervisor } from '../../connectors/kit/delivery/supervisor.ts';
import type { Worker } from '../../connectors/kit/delivery/worker-kind.ts';
import { placeOf } from './place.ts';

interface RunningRoute extends Worker<RouteRecord>, OwnRoute {
  /** Resolves when its internal subscription is open and it takes messages. */
  readonly started: Promise<void>;
}

/** What a route has done on this node. It stays when the route moves to another, so that the sum over all nodes is right. */
export interface Tally {
  name: string;
  readonly counts: RouteCounts;
  /** The moved messages that the history has already been told of. */
  sampled: number;
}

/** Runs the routes that belong on this node, and closes the internal subscriptions of deleted ones. */
export class RunningRoutes {
  readonly parts: RouteParts;
  /** By the id of the route. */
  readonly tallies: Map<string, Tally>;
  readonly sharing: Sharing;
  /** Its keys are the ids of the routes, which stay when a route is renamed. */
  readonly #supervisor: Supervisor<RouteRecord, RunningRoute>;
  /** The routes that were running at the last `pause`. */
  readonly #paused = new Set<RunningRoute>();
  /** What the next `sync` waits for: the ids of changed routes, and of those whose internal subscriptions may be left over. */
  readonly #changed = new Set<string>();
  readonly #internalSubscriptionOwners = new Set<string>();
  /** The first look-ups of the routes that are starting. */
  readonly #lookups = new Set<Promise<void>>();
  readonly #watch: NameWatch;
  readonly #readers: Readers;
  readonly #unwatch: readonly ((() => void) | undefined)[];
  #state: 'running' | 'paused' | 'stopped' = 'running';
  #last: Promise<void> = Promise.resolve();
  #isSyncQueued = false;
  #timer: Timer | undefined;
  #loggedFailure: string | undefined;

  constructor(
    parts: RouteParts,
    tallies: Map<string, Tally>,
    share: (own: OwnRoutes) => Sharing = localSharing,
  ) {
    this.tallies = tallies;
    this.parts = parts;
    this.#watch = new NameWatch(parts);
    this.#readers = new Readers(parts);
    const { registry } = parts.broker;
    const sharing = share({
      get: (id) => this.#supervisor.get(id),
      running: () => this.all,
      held: () => this.#supervisor.all(),
      watch: this.#watch,
      readers: this.#readers,
      review: (id) => this.#review(id),
    });
    this.sharing = sharing;
    this.#supervisor = new Supervisor<RouteRecord, RunningRoute>(
      { ...parts, clients: parts.gate },
      {
        kind: 'route',
        keys: () => this.#storedIds(),
        find: (id) => findRoute(registry, id),
        watch: (changed) => [this.#watchRecords(changed)],
        placeOf: (record) => placeOf(parts, record),
        isSame: isSameRoute,
        isExclusive: true,
        prepare: ({ id }) => sharing.claim(id),
        start: (record) => (sharing.isClaimed(record.id) ? this.#start(record) : undefined),
      },
    );
    this.#unwatch = [
      registry.watch(ROUTE_KIND, () => void this.sync()),
      // A topic that is created while its route is deleted may still get an internal subscription.
      registry.watch(INTERNAL_SUBSCRIPTION_KIND, (_name, entry) => {
        const internalSubscription = entry?.value as InternalSubscriptionRecord | undefined;
        if (internalSubscription === undefined || this.#exists(internalSubscription.route)) return;
        this.#internalSubscriptionOwners.add(internalSubscription.route);
        void this.sync();
      }),
      parts.gate.watch?.(() => {
        for (const { record, source } of this.all) if (record.owner !== undefined) void source.follow();
      }),
    ];
  }

  get all(): readonly RunningRoute[] {
    return Array.from(this.#supervisor.entries(), ([, running]) => running);
  }

  get(name: string): RunningRoute | undefined {
    const record = this.parts.broker.registry.get<RouteRecord>(ROUTE_KIND, name)?.value;
    return record && this.#supervisor.get(record.id);
  }

  /** Resolves when the running routes and their internal subscriptions match the registry. Never rejects: what fails is tried again later. */
  sync(): Promise<void> {
    if (this.#isSyncQueued) return this.#last;
    this.#isSyncQueued = true;
    return this.#inTurn(async () => {
      this.#isSyncQueued = false;
      if (this.#state !== 'running') return;
      this.#timer?.cancel();
      try {
        await this.#sync();
      } catch (error) {
        this.#timer = realTime(this.parts.clock).after(RETRY_MS, () => void this.sync());
        throw error;
      }
    });
  }

  /** Stops all routes until `resume`, so that a reset can change their resources. */
  pause(): Promise<void> {
    if (this.#state === 'running') this.#state = 'paused';
    return this.#inTurn(async () => {
      this.#timer?.cancel();
      for (const one of this.#supervisor.all()) this.#paused.add(one);
      await this.#supervisor.stop();
    });
  }

  resume(): Promise<void> {
    if (this.#state === 'paused') this.#state = 'running';
    return this.sync();
  }

  async stop(): Promise<void> {
    this.#state = 'stopped';
    for (const unwatch of this.#unwatch) unwatch?.();
    this.#watch.stop();
    this.sharing.stop();
    await this.pause();
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    return (this.#last = this.#last.then(work).catch((caught: unknown) => {
      const { kind, message } = BrokerError.from(caught);
      if (kind !== 'draining' && message !== this.#loggedFailure)
        this.parts.log.warn('Failed to remove the queue and subscription of a deleted route', {
          error: caught,
        });
      this.#loggedFailure = message;
    }));
  }

  #storedIds(): readonly string[] {
    return this.parts.broker.registry.list<RouteRecord>(ROUTE_KIND).map(({ value }) => value.id);
  }

  #exists(id: string): boolean {
    return findRoute(this.parts.broker.registry, id) !== undefined;
  }

  #review(id: string): void {
    this.#changed.add(id);
    void this.sync();
  }

  #watchRecords(changed: (id: string) => void): () => void {
    const { registry } = this.parts.broker;
    const idsByName = new Map(
      registry.list<RouteRecord>(ROUTE_KIND).map(({ key, value }) => [key, value.id]),
    );
    return registry.watch(ROUTE_KIND, (name, entry) => {
      const before = idsByName.get(name);
      const now = (entry?.value as RouteRecord | undefined)?.id;
      if (now === undefined) idsByName.delete(name);
      else idsByName.set(name, now);
      for (const id of new Set([before, now])) {
        if (id === undefined) continue;
        // A rename is two changes of one batch.
        queueMicrotask(() => changed(id));
        this.#changed.add(id);
      }
    });
  }

  async #sync(): Promise<void> {
    const supervisor = this.#supervisor;
    if (!supervisor.isStarted) await this.#startAll();
    const changed = [...this.#changed];
    this.#changed.clear();
    for (const id of changed) {
      this.sharing.follow(id);
      supervisor.review(id);
    }
    await Promise.all(changed.map((id) => supervisor.settled(id).then(() => supervisor.get(id)?.started)));
    for (const id of changed) if (!this.#exists(id)) this.#internalSubscriptionOwners.add(id);
    for (const id of this.tallies.keys()) if (!this.#exists(id)) this.tallies.delete(id);
    for (const id of [...this.#internalSubscriptionOwners]) {
      if (this.parts.leads && !this.#exists(id)) await closeInternalSubscriptions(this.parts, id);
      this.#internalSubscriptionOwners.delete(id);
    }
  }

  async #startAll(): Promise<void> {
    for (const { record, route } of this.#paused) {
      if (!this.#exists(record.id)) await route.stop(true);
      this.#changed.add(record.id);
    }
    this.#paused.clear();
    for (const id of this.#storedIds()) this.#changed.add(id);
    for (const { value } of this.parts.broker.registry.list<InternalSubscriptionRecord>(
      INTERNAL_SUBSCRIPTION_KIND,
    ))
      this.#internalSubscriptionOwners.add(value.route);
    this.#supervisor.start();
  }

  #start(record: RouteRecord): RunningRoute {
    const { parts } = this;
    const ends = new ResolvedEndpoints(parts, record);
    const source = new LocalSource(parts, ends, this.#watch, this.#readers);
    const target = new LocalTarget(parts, ends, (resource) => this.#readers.has(resource));
    const results = { moved: 0, filtered: 0, 'dead-lettered': 0, dropped: 0 };
    const { counts = { results, omitted: new Map<string, number>() }, sampled = 0 } =
      this.tallies.get(record.id) ?? {};
    this.tallies.set(record.id, { name: record.definition.name, counts, sampled });
    const route = new Route(parts, record, { source, target, counts });
    const lookup: Promise<void> = source.follow().finally(() => this.#lookups.delete(lookup));
    this.#lookups.add(lookup);
    let stopped: Promise<void> | undefined;
    // Routes that start together must know each other's sources before any takes a message.
    const started = lookup.then(async () => {
      await Promise.all(this.#lookups);
      if (stopped === undefined) route.start();
    });
    return { record, source, route, started, stop: () => (stopped ??= route.stop(!this.#exists(record.id))) };
  }
}
