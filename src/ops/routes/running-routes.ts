import { isDeepStrictEqual } from 'node:util';
import { realTime, type Timer } from '../../base/clock.js';
import type { Resource } from '../../connectors/kit/resources/resources.js';
import { BrokerError } from '../../core/errors.js';
import { LocalSource } from './local-source.js';
import { LocalTarget } from './local-target.js';
import { isSameEnd } from './names.js';
import type { RouteParts } from './parts.js';
import { ROUTE_KIND, TAP_KIND, type RouteRecord } from './records.js';
import { Route } from './route.js';
import { closeOrphanedTaps, tapOf } from './taps.js';
import type { RouteCounts } from './forward.js';

/** How often routes look for changes that the registry does not report, such as a new transient exchange or changed access rules. */
const FOLLOW_MS = 500;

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
  readonly #unwatch: readonly (() => void)[];
  #state: 'running' | 'paused' | 'stopped' = 'running';
  #last: Promise<void> = Promise.resolve();
  #isSyncQueued = false;
  #timer: Timer | undefined;
  #loggedFailure: string | undefined;

  constructor(parts: RouteParts) {
    this.parts = parts;
    const sourceKinds = parts.manager.kinds.flatMap((kind) => tapOf(parts, kind)?.registryKinds ?? []);
    this.#unwatch = [ROUTE_KIND, ...new Set(sourceKinds)].map((kind) =>
      parts.broker.registry.watch(kind, () => void this.sync()),
    );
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
      const { registry } = this.parts.broker;
      this.#timer?.cancel();
      try {
        await this.#sync();
      } finally {
        if (registry.count(ROUTE_KIND) + registry.count(TAP_KIND) > 0)
          this.#timer = realTime(this.parts.clock).after(FOLLOW_MS, () => void this.sync());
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
    });
  }

  resume(): Promise<void> {
    if (this.#state === 'paused') this.#state = 'running';
    return this.sync();
  }

  stop(): Promise<void> {
    this.#state = 'stopped';
    for (const unwatch of this.#unwatch) unwatch();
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
    const records = this.parts.broker.registry.list<RouteRecord>(ROUTE_KIND).map(({ value }) => value);
    const byId = new Map(records.map((record) => [record.id, record]));
    const earlier = new Map([...this.#paused.values(), ...this.all].map((one) => [one.record.id, one]));
    for (const [id, { record, route }] of earlier) {
      const { name } = record.definition;
      if (this.#running.has(name) && isDeepStrictEqual(byId.get(id), record)) continue;
      await route.stop(!byId.has(id));
      this.#running.delete(name);
    }
    this.#paused.clear();
    const added = records
      .filter(({ definition }) => !this.#running.has(definition.name))
      .map((record) => this.#add(record, earlier.get(record.id)));
    await Promise.all(this.all.map(({ source }) => source.follow()));
    for (const { route } of added) route.start();
    await closeOrphanedTaps(this.parts, (id) => byId.has(id));
  }

  #add(record: RouteRecord, earlier: RunningRoute | undefined): RunningRoute {
    const { parts } = this;
    const readersOf = (resource: Resource): readonly RouteRecord[] =>
      this.all.flatMap((one) =>
        one.source.resource !== undefined && isSameEnd(parts, one.source.resource, resource)
          ? one.record
          : [],
      );
    const isOlder = ({ createdAt, id }: RouteRecord): boolean =>
      createdAt === record.createdAt ? id < record.id : createdAt < record.createdAt;
    const source = new LocalSource(parts, record, (queue) => readersOf(queue).find(isOlder)?.definition.name);
    const target = new LocalTarget(parts, record, (resource) => readersOf(resource).length > 0);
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
    return running;
  }
}
