import { realTime, type Timer } from '../../base/clock.js';
import { BrokerError } from '../../core/errors.js';
import { LocalSource, RETRY_MS } from './local-source.js';
import { LocalTarget } from './local-target.js';
import type { RouteParts } from './parts.js';
import { ROUTE_KIND, TAP_KIND, type RouteRecord } from './records.js';
import { Route } from './route.js';
import { closeTaps } from './taps.js';
import type { RouteCounts } from './forward.js';
import type { TapRecord } from '../../connectors/kit/resources/route-records.js';
import { NameWatch } from './name-watch.js';
import { Readers } from './readers.js';
import { isSameRoute, ResolvedEnds } from './resolved-ends.js';
import type { OwnRoutes, RouteSharing } from './route-sharing.js';
import { isWorkSpread } from '../../connectors/kit/delivery/work-placement.js';
import type { RoutePeers } from './route-peers.js';

export interface RunningRoute {
  readonly record: RouteRecord;
  readonly source: LocalSource;
  readonly route: Route;
}

/** What a route has done on this node. It stays when the route moves to another, so that the sum over all nodes is right. */
export interface Tally {
  name: string;
  readonly counts: RouteCounts;
  /** The moved messages that the history has already been told of. */
  sampled: number;
}

/** Keeps one `Route` running for each route in the registry. In a cluster, only for those that belong on this node. */
export class RunningRoutes {
  readonly parts: RouteParts;
  /** By the id of the route. */
  readonly tallies: Map<string, Tally>;
  /** Only in a cluster with several partitions. */
  readonly sharing: RouteSharing | undefined;
  readonly #running = new Map<string, RunningRoute>();
  /** The routes that were running at the last `pause`, by name. */
  readonly #paused = new Map<string, RunningRoute>();
  /** The ids of the running routes. */
  readonly #ids = new Set<string>();
  /** What the next `sync` looks at: the names of routes, and the ids of those whose taps may be left over. */
  readonly #changed = new Set<string>();
  readonly #tapOwners = new Set<string>();
  readonly #watch: NameWatch;
  readonly #readers: Readers;
  readonly #unwatch: readonly ((() => void) | undefined)[];
  /** The next `sync` looks at everything. */
  #isStale = true;
  #state: 'running' | 'paused' | 'stopped' = 'running';
  #last: Promise<void> = Promise.resolve();
  #isSyncQueued = false;
  #timer: Timer | undefined;
  #loggedFailure: string | undefined;

  constructor(parts: RouteParts, tallies: Map<string, Tally>, share?: (own: OwnRoutes) => RouteSharing) {
    this.tallies = tallies;
    this.parts = parts;
    this.#watch = new NameWatch(parts);
    this.#readers = new Readers(parts);
    const { registry } = parts.broker;
    const review = (name: string): void => {
      this.#changed.add(name);
      void this.sync();
    };
    const release = ({ record, route }: RunningRoute): Promise<void> => {
      this.#running.delete(record.definition.name);
      this.#ids.delete(record.id);
      return route.stop(false);
    };
    this.sharing = share?.({
      running: this.#running,
      watch: this.#watch,
      readers: this.#readers,
      release,
      review,
    });
    this.#unwatch = [
      registry.watch(ROUTE_KIND, (name, entry) => {
        // The taps of another node's route are closed here.
        if (entry === undefined && isWorkSpread(parts)) this.#reviewTaps();
        review(name);
      }),
      // A topic that is created while its route is deleted may still get a tap.
      registry.watch(TAP_KIND, (_name, entry) => {
        const tap = entry?.value as TapRecord | undefined;
        if (tap === undefined || this.#ids.has(tap.route)) return;
        this.#tapOwners.add(tap.route);
        void this.sync();
      }),
      parts.gate.watch?.(() => {
        for (const { record, source } of this.all) if (record.owner !== undefined) void source.follow();
      }),
    ];
  }

  get all(): readonly RunningRoute[] {
    return [...this.#running.values()];
  }

  /** Undefined while all routes run on one node. */
  get peers(): RoutePeers | undefined {
    return isWorkSpread(this.parts) ? this.sharing?.peers : undefined;
  }

  get(name: string): RunningRoute | undefined {
    return this.#running.get(name);
  }

  /** Resolves when the running routes and their taps match the registry. Never rejects: what fails is tried again later. */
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
      const { all } = this;
      await Promise.all(all.map(({ route }) => route.stop(false)));
      for (const one of all) this.#paused.set(one.record.definition.name, one);
      this.#running.clear();
      this.#ids.clear();
      this.#isStale = true;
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
    await Promise.all([this.pause(), this.sharing?.stop()]);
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

  async #sync(): Promise<void> {
    const { registry } = this.parts.broker;
    if (this.#isStale) {
      for (const { key } of registry.list(ROUTE_KIND)) this.#changed.add(key);
      this.#reviewTaps();
      this.#isStale = false;
    }
    // A route that is stored from here on is not running yet, and its taps must stay.
    const tapOwners = [...this.#tapOwners];
    const removed = await this.#replaceChanged();
    for (const id of removed) this.#tapOwners.add(id);
    for (const id of this.tallies.keys()) if (!this.#exists(id)) this.tallies.delete(id);
    for (const id of [...removed, ...tapOwners]) {
      if (this.parts.leads && !this.#exists(id)) await closeTaps(this.parts, id);
      this.#tapOwners.delete(id);
    }
  }

  #reviewTaps(): void {
    for (const { value } of this.parts.broker.registry.list<TapRecord>(TAP_KIND))
      this.#tapOwners.add(value.route);
  }

  #exists(id: string): boolean {
    return this.#ids.has(id) || this.sharing?.recordOf(id) !== undefined;
  }

  /** Stops and starts the routes whose records have changed. Returns the ids of those that are gone. */
  async #replaceChanged(): Promise<readonly string[]> {
    const names = [...this.#changed];
    const records = names.flatMap(
      (name) => this.parts.broker.registry.get<RouteRecord>(ROUTE_KIND, name)?.value ?? [],
    );
    this.#changed.clear();
    const byId = new Map(records.map((record) => [record.id, record]));
    const running = names.flatMap((name) => this.#running.get(name) ?? []);
    const earlier = new Map([...this.#paused.values(), ...running].map((one) => [one.record.id, one]));
    for (const [id, { record, route }] of earlier) {
      if (this.#ids.has(id) && isSameRoute(byId.get(id), record)) continue;
      await route.stop(!byId.has(id));
      this.#running.delete(record.definition.name);
      this.#ids.delete(id);
    }
    this.#paused.clear();
    const wanted = records.filter(({ id }) => !this.#ids.has(id));
    const mayStart = this.sharing && (await this.sharing.claim(names, wanted));
    const added = wanted.filter((record) => mayStart?.(record) ?? true).map((record) => this.#add(record));
    await Promise.all(added.map(({ source }) => source.follow()));
    for (const { route } of added) route.start();
    return [...earlier.keys()].filter((id) => !byId.has(id));
  }

  #add(record: RouteRecord): RunningRoute {
    const { parts } = this;
    const ends = new ResolvedEnds(parts, record);
    const source = new LocalSource(parts, ends, this.#watch, this.#readers);
    const target = new LocalTarget(parts, ends, (resource) => this.#readers.has(resource));
    const results = { moved: 0, filtered: 0, 'dead-lettered': 0, dropped: 0 };
    const { counts = { results, omitted: new Map<string, number>() }, sampled = 0 } =
      this.tallies.get(record.id) ?? {};
    this.tallies.set(record.id, { name: record.definition.name, counts, sampled });
    const running = {
      record,
      source,
      route: new Route(parts, record, { source, target, counts }),
    };
    this.#running.set(record.definition.name, running);
    this.#ids.add(record.id);
    return running;
  }
}
