// Where the clients of this node fetch. A Fetch names no group, so a member is recognized by its client id and its host.
import { LinkedMap } from '../../../base/linked-map.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { NodeBus } from '../../../core/ports/node-bus.ts';
import type { Connection } from '../session/connection.ts';
import { FETCH_POSITIONS, type FetchPosition } from './services.ts';

/** Most positions of open connections that a node remembers. Further ones are unknown. */
const FETCH_POSITIONS_MAX = 100_000;
/** Most positions of closed connections. The oldest are forgotten first. */
const CLOSED_POSITIONS_MAX = 10_000;

export function clientKeyOf(clientId: string, host: string): string {
  return `${host} ${clientId}`;
}

export class FetchPositions {
  readonly #open = new Map<Connection, Map<ChannelName, FetchPosition>>();
  /** By client and log. A client that crashes on a record comes back with a new connection, and goes on counting. */
  readonly #closed = new LinkedMap<string, FetchPosition>();
  readonly #peers: NodeBus | undefined;
  #count = 0;
  #unserve: (() => void) | undefined;

  constructor(peers: NodeBus | undefined) {
    this.#peers = peers;
  }

  /** Starts answering the other nodes. */
  start(): void {
    this.#unserve ??= this.#peers && FETCH_POSITIONS.serve(this.#peers, (clients) => this.#of(clients));
  }

  stop(): void {
    this.#unserve?.();
    this.#unserve = undefined;
  }

  /** The positions of these clients on all nodes, because a member fetches from other nodes than its coordinator. */
  async inCluster(clients: readonly string[]): Promise<FetchPosition[]> {
    if (clients.length === 0) return [];
    const others = this.#peers && (await FETCH_POSITIONS.askAll(this.#peers, clients)).answers.values();
    return [this.#of(clients), ...(others ?? [])].flat();
  }

  /** Notes the start of a fetch. The caller sets `next` in the result when it has read the records. */
  ask(connection: Connection, log: ChannelName, offset: number): FetchPosition | undefined {
    const position = this.#open.get(connection)?.get(log) ?? this.#add(connection, log);
    if (position === undefined) return undefined;
    if (offset < position.next) {
      position.repeats = offset === position.repeatedAt ? position.repeats + 1 : 1;
      position.repeatedAt = offset;
    }
    position.asked = position.next = offset;
    return position;
  }

  /** A closed connection counts only where it has fetched records again. */
  #of(clients: readonly string[]): FetchPosition[] {
    const wanted = new Set(clients);
    const found: FetchPosition[] = [];
    for (const positions of this.#open.values())
      for (const position of positions.values()) {
        if (!wanted.has(position.client)) break;
        found.push(position);
      }
    for (const [, position] of this.#closed)
      if (position.repeats > 0 && wanted.has(position.client)) found.push(position);
    return found;
  }

  #add(connection: Connection, log: ChannelName): FetchPosition | undefined {
    if (this.#count >= FETCH_POSITIONS_MAX || connection.signal.aborted) return undefined;
    if (!this.#open.has(connection))
      connection.signal.addEventListener('abort', () => this.#close(connection));
    const client = clientKeyOf(
      connection.clientId,
      (connection.socket.remoteAddress ?? '').replace(/^::ffff:/, ''),
    );
    const key = `${log} ${client}`;
    const position = this.#closed.get(key) ?? { client, log, asked: 0, next: 0, repeatedAt: 0, repeats: 0 };
    this.#closed.delete(key);
    this.#open.getOrInsertComputed(connection, () => new Map()).set(log, position);
    this.#count++;
    return position;
  }

  #close(connection: Connection): void {
    for (const position of this.#open.get(connection)?.values() ?? []) {
      this.#count--;
      this.#closed.set(`${position.log} ${position.client}`, position);
    }
    this.#open.delete(connection);
    this.#closed.trim(CLOSED_POSITIONS_MAX);
  }
}

/**
 * Picks a member's position from those with its client id and host, which may belong to other groups or be left from an earlier assignment.
 * It is one that begins at the committed offset, or else the nearest one past it. Without a commit, it is the one that is furthest behind, apart from one for each of `rivals`.
 * Those are the commits of the other groups in which such a client has the partition.
 * Of equal ones, that with the fewest repeated fetches wins, so that a member is not blamed for another group's failures.
 */
export function positionOfMember(
  candidates: readonly FetchPosition[],
  committed: number | undefined,
  rivals: readonly (number | undefined)[],
): FetchPosition | undefined {
  const sorted = candidates.toSorted((a, b) => a.next - b.next || a.asked - b.asked || a.repeats - b.repeats);
  if (committed === undefined) {
    for (const commit of rivals) {
      const at = commit === undefined ? 0 : sorted.findIndex(({ asked }) => asked === commit);
      if (at >= 0 && sorted.length > 1) sorted.splice(at, 1);
    }
    return sorted[0];
  }
  const past = sorted.filter(({ next }) => next > committed);
  const [atCommit] = past
    .filter(
      ({ asked, repeats, repeatedAt }) => asked === committed || (repeats > 0 && repeatedAt === committed),
    )
    .sort((a, b) => a.repeats - b.repeats);
  return atCommit ?? past[0] ?? sorted.find(({ next }) => next === committed);
}
