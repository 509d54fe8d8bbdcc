import { isWorkSpread, watchWork } from '../../connectors/kit/delivery/work-placement.js';
import type { RegistryIndex } from '../../core/registry/types.js';
import type { Peers } from '../peers.js';
import type { NameWatch } from './name-watch.js';
import { findEnd, sourceName } from './names.js';
import type { RouteParts } from './parts.js';
import type { Readers } from './readers.js';
import { ROUTE_KIND, type RouteRecord } from './records.js';
import { RoutePeers, type RouteQuestion, type RouteStatus } from './route-peers.js';
import type { RunningRoute } from './running-routes.js';
import { runsHere } from './site.js';
import type { ChannelName } from '../../core/channel-name.js';

const BY_ID: RegistryIndex = { kind: ROUTE_KIND, groupOf: ({ value }) => (value as RouteRecord).id };
const BY_SITE: RegistryIndex = {
  kind: ROUTE_KIND,
  groupOf: ({ value }) => Object.values<string>((value as RouteRecord).resolved?.site ?? {})[0],
};

/** The routes of this node. */
export interface OwnRoutes {
  readonly running: ReadonlyMap<string, RunningRoute>;
  readonly watch: NameWatch;
  readonly readers: Readers;
  /** Stops a route at once, and resolves when its batch has ended. */
  release(route: RunningRoute): Promise<void>;
  /** Has the route of this name looked at again. */
  review(name: string): void;
}

/** Shares the routes among the nodes of a cluster, so that each runs on one node at a time. Two would reorder its messages. */
export class RouteSharing {
  readonly peers: RoutePeers;
  readonly #parts: RouteParts;
  readonly #own: OwnRoutes;
  /** The routes of other nodes by name, each with the function that stops following its source. */
  readonly #elsewhere = new Map<string, () => void>();
  /** The last batches of routes that have moved away, by id. */
  readonly #leaving = new Map<string, Promise<unknown>>();
  readonly #unwatch: readonly (() => void)[];
  #wasSpread: boolean;

  constructor(parts: RouteParts, peers: Peers, own: OwnRoutes) {
    const { registry } = parts.broker;
    this.#parts = parts;
    this.#own = own;
    this.#wasSpread = isWorkSpread(parts);
    this.peers = new RoutePeers(peers, parts.clock, (ids) => this.#statuses(ids));
    const isSite = (channel: string): boolean =>
      [channel, ...parts.broker.aliases(channel as ChannelName).map(({ alias }) => alias)].some(
        (name) => [...registry.scanGroup(BY_SITE, name)].length > 0,
      );
    this.#unwatch = [
      watchWork(parts, isSite, () => this.#placeAll()),
      registry.watch(ROUTE_KIND, (name) => queueMicrotask(() => this.#place(name))),
    ];
  }

  recordOf(id: string): RouteRecord | undefined {
    const [entry] = this.#parts.broker.registry.scanGroup<RouteRecord>(BY_ID, id);
    return entry?.value;
  }

  /** Waits for the former runners of the changed routes that are not running. Returns the test of whether one may start now. */
  async claim(
    names: readonly string[],
    records: readonly RouteRecord[],
  ): Promise<(record: RouteRecord) => boolean> {
    if (!isWorkSpread(this.#parts)) return () => true;
    for (const name of names) {
      this.#elsewhere.get(name)?.();
      this.#elsewhere.delete(name);
    }
    for (const record of records) this.#elsewhere.set(record.definition.name, this.#follow(record));
    const ids = records.map(({ id }) => id).filter(this.#belongsHere);
    await Promise.all(ids.flatMap((id) => this.#leaving.get(id) ?? []));
    const held = await this.peers.untilReleased(ids, this.#belongsHere);
    return (record) => {
      const {
        id,
        definition: { name },
      } = record;
      if (!this.#belongsHere(id)) return false;
      const current = this.#parts.broker.registry.get(ROUTE_KIND, name)?.value;
      if (!ids.includes(id) || held.includes(id) || current !== record) {
        this.#own.review(name);
        return false;
      }
      this.#elsewhere.get(name)?.();
      this.#elsewhere.delete(name);
      return true;
    };
  }

  async answer(question: RouteQuestion): Promise<readonly (string | RouteStatus)[]> {
    if ('status' in question) return this.#statuses(question.status);
    const running = new Set(Array.from(this.#own.running.values(), ({ record }) => record.id));
    return question.held.filter((id) => running.has(id) || this.#leaving.has(id) || this.#belongsHere(id));
  }

  async stop(): Promise<void> {
    for (const unwatch of this.#unwatch) unwatch();
    await Promise.all(this.#leaving.values());
  }

  readonly #belongsHere = (id: string): boolean => {
    const record = this.recordOf(id);
    return record !== undefined && runsHere(this.#parts, record);
  };

  #placeAll(): void {
    // The cluster has just been finalized, so the routes choose their sites.
    if (!this.#wasSpread) for (const { source } of this.#own.running.values()) void source.follow();
    this.#wasSpread = true;
    for (const { key } of this.#parts.broker.registry.list(ROUTE_KIND)) this.#place(key);
  }

  /** A route leaves without waiting for its turn, in which this node may be waiting for another node's route. */
  #place(name: string): void {
    const record = this.#parts.broker.registry.get<RouteRecord>(ROUTE_KIND, name)?.value;
    const running = this.#own.running.get(name);
    if (record === undefined || runsHere(this.#parts, record) === (running !== undefined)) return;
    if (running?.record.id === record.id)
      this.#leaving.set(
        record.id,
        this.#own.release(running).finally(() => this.#leaving.delete(record.id)),
      );
    this.#own.review(name);
  }

  /** This node's routes need to know which resources the others read. */
  #follow(record: RouteRecord): () => void {
    const { watch, readers } = this.#own;
    const reader = { record, follow: async () => undefined };
    let isStopped = false;
    const changed = (): void => queueMicrotask(look);
    const look = (): void => {
      const end = sourceName(this.#parts, record);
      const source = isStopped ? undefined : findEnd(this.#parts, end);
      readers.set(reader, source);
      watch.listen(
        changed,
        isStopped ? [] : [end.channel, this.#parts.broker.resolve(end.channel), source?.id ?? end.channel],
      );
    };
    look();
    return () => {
      isStopped = true;
      look();
    };
  }

  async #statuses(ids: readonly string[]): Promise<readonly RouteStatus[]> {
    const wanted = new Set(ids);
    const find = (): RunningRoute[] =>
      [...this.#own.running.values()].filter(
        ({ record, route }) => wanted.has(record.id) && route.hasStarted,
      );
    // The last known counts will do while a partition has no leader.
    await this.#parts.broker.refresh(find().flatMap(({ source }) => source.channels))?.catch(() => undefined);
    return find().map(({ record, source, route }) => ({
      id: record.id,
      channels: source.channels,
      readsLog: source.readsLog,
      backlog: source.backlog(),
      problem: source.problem?.message ?? route.problem,
    }));
  }
}
