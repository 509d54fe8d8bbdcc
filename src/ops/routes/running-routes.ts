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

export interface RunningRoute {
  readonly record: RouteRecord;
  readonly source: LocalSource;
  readonly route: Route;
  /** Since this node began to run it. */
  readonly counts: RouteCounts;
  /** The moved messages that the history has already been told of. */
  sampled: number;
}

/** Keeps one `Route` running for each route in the registry. It runs on a single node, or on the controller's leader. */
export class RunningRoutes {
  readonly parts: RouteParts;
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

  constructor(parts: RouteParts) {
    this.parts = parts;
    this.#watch = new NameWatch(parts);
    this.#readers = new Readers(parts);
    const { registry } = parts.broker;
    this.#unwatch = [
      registry.watch(ROUTE_KIND, (name) => {
        this.#changed.add(name);
        void this.sync();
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

  stop(): Promise<void> {
    this.#state = 'stopped';
    for (const unwatch of this.#unwatch) unwatch?.();
    this.#watch.stop();
    return this.pause();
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
      for (const { value } of registry.list<TapRecord>(TAP_KIND)) this.#tapOwners.add(value.route);
      this.#isStale = false;
    }
    // A route that is stored from here on is not running yet, and its taps must stay.
    const tapOwners = [...this.#tapOwners];
    const removed = await this.#replaceChanged();
    for (const id of removed) this.#tapOwners.add(id);
    for (const id of [...removed, ...tapOwners]) {
      if (!this.#ids.has(id)) await closeTaps(this.parts, id);
      this.#tapOwners.delete(id);
    }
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
    const added = records
      .filter(({ id }) => !this.#ids.has(id))
      .map((record) => this.#add(record, earlier.get(record.id)));
    await Promise.all(added.map(({ source }) => source.follow()));
    for (const { route } of added) route.start();
    return [...earlier.keys()].filter((id) => !byId.has(id));
  }

  #add(record: RouteRecord, earlier: RunningRoute | undefined): RunningRoute {
    const { parts } = this;
    const ends = new ResolvedEnds(parts, record);
    const source = new LocalSource(parts, ends, this.#watch, this.#readers);
    const target = new LocalTarget(parts, ends, (resource) => this.#readers.has(resource));
    const results = { moved: 0, filtered: 0, 'dead-lettered': 0, dropped: 0 };
    const { counts = { results, omitted: new Map<string, number>() }, sampled = 0 } = earlier ?? {};
    const running = {
      record,
      source,
      counts,
      sampled,
      route: new Route(parts, record, { source, target, counts }),
    };
    this.#running.set(record.definition.name, running);
    this.#ids.add(record.id);
    return running;
  }
}
