import type { Peers } from '../peers.js';
import type { NameWatch } from './name-watch.js';
import { findEndpoint, sourceName } from './names.js';
import type { RouteParts } from './parts.js';
import type { Readers } from './readers.js';
import { findRoute, type RouteRecord } from './records.js';
import { RoutePeers, type RouteQuestion, type RouteStatus } from './route-peers.js';
import type { RunningRoute } from './running-routes.js';
import { placeOf } from './place.js';

/** The routes of this node. */
export interface OwnRoutes {
  running(): readonly RunningRoute[];
  /** Includes those whose last batch has not ended. */
  held(): readonly RunningRoute[];
  readonly watch: NameWatch;
  readonly readers: Readers;
  /** Schedules this route for reconciliation. */
  review(id: string): void;
}

/** Makes sure that each route runs on one node of a cluster at a time. Two would reorder its messages. */
export class RouteSharing {
  readonly #peers: RoutePeers;
  readonly #parts: RouteParts;
  readonly #own: OwnRoutes;
  /** For each route: the function that stops following its source. */
  readonly #followed = new Map<string, () => void>();
  /** The routes that another node still had after their last `claim`. */
  readonly #heldElsewhere = new Set<string>();
  readonly #unwatch: () => void;
  #nextClaim: { readonly ids: string[]; readonly held: Promise<readonly string[]> } | undefined;
  #isSpread: boolean;
  #isStopped = false;

  constructor(parts: RouteParts, peers: Peers, own: OwnRoutes) {
    this.#parts = parts;
    this.#own = own;
    this.#isSpread = parts.placement.isSpread;
    this.#peers = new RoutePeers(peers, parts.clock, (ids) => this.#statuses(ids));
    this.#unwatch = parts.placement.watch(() => {
      if (this.#isSpread === parts.placement.isSpread) return;
      // The cluster has just been finalized, so the routes choose their sites.
      this.#isSpread = true;
      for (const { record, source } of own.running()) {
        void source.follow();
        own.review(record.id);
      }
    });
  }

  /** Undefined while all routes run on one node. */
  get peers(): RoutePeers | undefined {
    return this.#isSpread ? this.#peers : undefined;
  }

  /** Waits briefly for the node that ran this route before. The calls of one turn share their questions. */
  async claim(id: string): Promise<void> {
    if (this.#nextClaim === undefined) {
      const ids: string[] = [];
      const held = Promise.resolve().then(() => {
        this.#nextClaim = undefined;
        return this.peers?.untilReleased(ids, this.#belongsHere) ?? [];
      });
      this.#nextClaim = { ids, held };
    }
    this.#nextClaim.ids.push(id);
    if ((await this.#nextClaim.held).includes(id)) this.#heldElsewhere.add(id);
    else this.#heldElsewhere.delete(id);
  }

  /** Whether the route may start after its `claim`. If not, it is claimed again. */
  isClaimed(id: string): boolean {
    if (!this.#heldElsewhere.delete(id)) return true;
    this.#own.review(id);
    return false;
  }

  /** Call it when a route has changed. */
  follow(id: string): void {
    const record = this.peers && findRoute(this.#parts.broker.registry, id);
    const stopFormer = this.#followed.get(id);
    if (record === undefined) this.#followed.delete(id);
    else this.#followed.set(id, this.#follow(record));
    stopFormer?.();
  }

  async answer(question: RouteQuestion): Promise<readonly (string | RouteStatus)[]> {
    if ('status' in question) return this.#statuses(question.status);
    const held = new Set(this.#own.held().map(({ record }) => record.id));
    return question.held.filter((id) => held.has(id) || this.#belongsHere(id));
  }

  stop(): void {
    this.#isStopped = true;
    this.#unwatch();
  }

  readonly #belongsHere = (id: string): boolean => {
    const record = findRoute(this.#parts.broker.registry, id);
    const place = record && placeOf(this.#parts, record);
    return !this.#isStopped && place !== undefined && this.#parts.placement.owns(place);
  };

  /** This node's routes need to know which resources the others read. */
  #follow(record: RouteRecord): () => void {
    const { watch, readers } = this.#own;
    const reader = { record, follow: async () => undefined };
    let isStopped = false;
    const changed = (): void => queueMicrotask(resolve);
    const resolve = (): void => {
      const end = sourceName(this.#parts, record);
      const source = isStopped ? undefined : findEndpoint(this.#parts, end);
      readers.set(reader, source);
      watch.listen(
        changed,
        isStopped ? [] : [end.channel, this.#parts.broker.resolve(end.channel), source?.id ?? end.channel],
      );
    };
    resolve();
    return () => {
      isStopped = true;
      resolve();
    };
  }

  async #statuses(ids: readonly string[]): Promise<readonly RouteStatus[]> {
    const wanted = new Set(ids);
    const find = (): RunningRoute[] =>
      this.#own.running().filter(({ record, route }) => wanted.has(record.id) && route.hasStarted);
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
