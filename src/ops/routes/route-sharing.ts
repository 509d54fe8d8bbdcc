import type { Resource } from '../../connectors/kit/resources/resources.ts';
import type { WaitingRoute } from '../trace/route-waits.ts';
import type { NodeBus } from '../../core/ports/node-bus.ts';
import { findEndpoint, sourceName } from './names.ts';
import type { RouteParts } from './parts.ts';
import { findRoute, ROUTE_KIND, type RouteRecord } from './records.ts';
import { RoutePeers, type RouteStatus } from './route-peers.ts';
import type { OwnRoute, OwnRoutes, Sharing } from './sharing.ts';
import { placeOf } from './place.ts';
import type { RouteCall } from '../services.ts';

const NOT_RUNNING = 'No node runs it at the moment, so its backlog is unknown. See `polymq cluster status`.';

/** Makes sure that each route runs on one node of a cluster at a time. Two would reorder its messages. */
export class RouteSharing implements Sharing {
  readonly #peers: RoutePeers;
  readonly #parts: RouteParts;
  readonly #own: OwnRoutes;
  /** For each route: the function that stops following its source. */
  readonly #followed = new Map<string, () => void>();
  /** The routes that another node still had after their last `claim`. */
  readonly #heldElsewhere = new Set<string>();
  #nextClaim: { readonly ids: string[]; readonly held: Promise<readonly string[]> } | undefined;
  #isStopped = false;

  constructor(parts: RouteParts, bus: NodeBus, own: OwnRoutes) {
    this.#parts = parts;
    this.#own = own;
    this.#peers = new RoutePeers(bus, parts.clock, (ids) => this.#statuses(ids));
  }

  async untilReleased(id: string): Promise<void> {
    await this.#peers.untilReleased([id]);
  }

  flowOf(record: RouteRecord): Resource['flow'] {
    let status: Pick<RouteStatus, 'backlog' | 'problem'> = { backlog: 0 };
    const refresh = async (): Promise<void> => {
      status = (await this.#peers.statusOf(record.id)) ?? { backlog: 0, problem: NOT_RUNNING };
    };
    const isPaused = record.definition.paused === true;
    return { channels: [], isPaused, refresh, backlog: () => status.backlog, problem: () => status.problem };
  }

  async waitingRoutes(): Promise<readonly WaitingRoute[]> {
    const all = this.#parts.broker.registry.list<RouteRecord>(ROUTE_KIND).map(async ({ value: record }) => {
      const status = await this.#peers.statusOf(record.id);
      return status?.problem === undefined ? [] : [{ ...status, problem: status.problem, record }];
    });
    return (await Promise.all(all)).flat();
  }

  /** The calls of one turn share their questions. */
  async claim(id: string): Promise<void> {
    if (this.#nextClaim === undefined) {
      const ids: string[] = [];
      const held = Promise.resolve().then(() => {
        this.#nextClaim = undefined;
        return this.#peers.untilReleased(ids, this.#belongsHere);
      });
      this.#nextClaim = { ids, held };
    }
    this.#nextClaim.ids.push(id);
    if ((await this.#nextClaim.held).includes(id)) this.#heldElsewhere.add(id);
    else this.#heldElsewhere.delete(id);
  }

  isClaimed(id: string): boolean {
    if (!this.#heldElsewhere.delete(id)) return true;
    this.#own.review(id);
    return false;
  }

  follow(id: string): void {
    const record = findRoute(this.#parts.broker.registry, id);
    const stopFormer = this.#followed.get(id);
    if (record === undefined) this.#followed.delete(id);
    else this.#followed.set(id, this.#follow(record));
    stopFormer?.();
  }

  async answer(question: RouteCall['request']): Promise<RouteCall['answer']> {
    if ('status' in question) return this.#statuses(question.status);
    const held = new Set(this.#own.held().map(({ record }) => record.id));
    return question.held.filter((id) => held.has(id) || this.#belongsHere(id));
  }

  stop(): void {
    this.#isStopped = true;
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
    const find = (): OwnRoute[] =>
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
