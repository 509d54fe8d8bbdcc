import { holderOf } from '../../../base/memory/holder.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { WindowRelease } from '../../../core/window-types.ts';
import { partitionKey, type PartitionList } from '../groups/consumer/partitions.ts';
import { GROUP_LIMITS } from '../groups/limits.ts';
import type { Connection } from '../session/connection.ts';
import { mapInSlices } from '../session/lists.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import { ABANDONED_FETCHES_MAX, OpenFetches } from './open-fetches.ts';
import { causeOfClose } from '../../../transport/net/close-cause.ts';
import { NO_OUTPUT, type OutputPosition } from '../../../base/memory/output-progress.ts';
import type { ClientName } from './services.ts';
import { channelOf } from '../topics/names.ts';

export const OPENING = 0;
export const CLOSING = -1;
const EPOCH_MAX = 2 ** 31 - 1;
/** Estimated memory of a `SessionPartition`. */
const PARTITION_BYTES = 256;

export interface SessionName {
  readonly groupId: string;
  readonly memberId: string;
}

export interface SessionPartition {
  readonly topicId: string;
  readonly partition: number;
  /** The topic's name, once a fetch has found it. */
  topic?: string;
  /** Set while the group is known to have a window in it. */
  log?: ChannelName | undefined;
  /** The next response lists it even without records, because it is new or has had an error. */
  isDue: boolean;
}

export interface ShareSession extends SessionName {
  readonly connection: Connection;
  /** By `partitionKey`. */
  readonly partitions: Map<string, SessionPartition>;
  readonly fetches: OpenFetches;
  /** That of its last response with records. */
  position: OutputPosition;
  /** That of its next request. */
  epoch: number;
}

/** The share sessions of one node. A session remembers a member's partitions, and releases its records when it ends. */
export class ShareSessions {
  readonly #broker: Broker;
  readonly #node: string | undefined;
  readonly #byName = new Map<string, ShareSession>();
  readonly #byConnection = new WeakMap<Connection, Set<ShareSession>>();
  /** By member: its fetches that are still running. A leader may lease records for one after its session has been closed. */
  readonly #running = new Map<string, Set<number>>();
  #lastFetch = 0;

  constructor(ownBroker: Broker, node: string | undefined) {
    this.#node = node;
    this.#broker = ownBroker;
  }

  /** It replaces the member's open session, whose locks stay. */
  open({ groupId, memberId }: SessionName, connection: Connection): ShareSession {
    const replaced = this.#byName.get(keyOf({ groupId, memberId }));
    const session: ShareSession = {
      groupId,
      memberId,
      connection,
      partitions: new Map(),
      fetches: new OpenFetches(replaced?.fetches),
      position: NO_OUTPUT,
      epoch: OPENING + 1,
    };
    if (connection.signal.aborted) throw notFound();
    if (replaced !== undefined) this.#forget(replaced);
    const siblings = this.#sessionsOf(connection);
    if (siblings.size >= GROUP_LIMITS.shareSessionsMax) throw limitReached();
    siblings.add(session);
    this.#byName.set(keyOf(session), session);
    return session;
  }

  /** The session that a request with this epoch continues or closes. */
  advance(name: SessionName, epoch: number): ShareSession {
    const session = this.#byName.get(keyOf(name));
    if (session === undefined && epoch !== OPENING) throw notFound();
    if (session === undefined || (epoch !== session.epoch && epoch !== CLOSING))
      throw new KafkaError(
        ErrorCode.INVALID_SHARE_SESSION_EPOCH,
        `The share session does not expect the epoch ${epoch}.`,
      );
    session.epoch = (session.epoch % EPOCH_MAX) + 1;
    for (const [fetch, logs] of session.fetches.takeLate())
      void this.release(session, logs, { fetch, end: 'arrived' });
    return session;
  }

  /** The logs that a client's sessions fetch through this node. */
  logsOf({ host, clientId }: ClientName): ChannelName[] {
    const logs = new Set<ChannelName>();
    for (const { connection, partitions } of this.#byName.values()) {
      if (connection.clientId !== clientId || connection.socket.remoteAddress !== host) continue;
      for (const { topic, partition } of partitions.values())
        if (topic !== undefined) logs.add(channelOf(topic, partition));
    }
    return [...logs];
  }

  isOpen(session: ShareSession): boolean {
    return this.#byName.get(keyOf(session)) === session;
  }

  update(session: ShareSession, added: PartitionList, forgotten: PartitionList): void {
    const { partitions: all, connection } = session;
    const before = all.size;
    for (const { topicId, partitions } of added)
      for (const partition of partitions) {
        const key = partitionKey(topicId, partition);
        all.getOrInsertComputed(key, () => ({ topicId, partition, isDue: true }));
      }
    for (const { topicId, partitions } of forgotten)
      for (const partition of partitions) all.delete(partitionKey(topicId, partition));
    if (all.size === before) return;
    holderOf(connection.socket).charge('unsettled', (all.size - before) * PARTITION_BYTES);
    const total = [...this.#sessionsOf(connection)].reduce((sum, { partitions }) => sum + partitions.size, 0);
    if (total <= GROUP_LIMITS.subscribedPartitionsMax) return;
    void this.close(session);
    throw limitReached();
  }

  /** Returns the number of a new fetch, whose records count as unsent until `endFetch`. */
  beginFetch(session: ShareSession): number {
    session.fetches.begin(++this.#lastFetch);
    const key = keyOf(session);
    this.#running.getOrInsertComputed(key, () => new Set<number>()).add(this.#lastFetch);
    return this.#lastFetch;
  }

  endFetch(session: ShareSession, fetch: number): void {
    session.fetches.end(fetch);
    const key = keyOf(session);
    const running = this.#running.get(key);
    running?.delete(fetch);
    if (running?.size === 0) this.#running.delete(key);
  }

  /** Releases what the member has acquired through this node so far. Never rejects. */
  async close(session: ShareSession): Promise<void> {
    if (!this.isOpen(session)) return;
    const { connection, partitions, fetches, position } = session;
    const cause = connection.isDraining ? 'interrupted' : causeOfClose(holderOf(connection.socket), position);
    const own = fetches.ends();
    const earlier = [...(this.#running.get(keyOf(session)) ?? [])]
      .slice(-ABANDONED_FETCHES_MAX)
      .filter((fetch) => !own.some((one) => one.fetch === fetch))
      .map((fetch) => ({ fetch, end: { cause: 'unsent' } }) as const);
    const release = {
      fetches: [...own, ...earlier],
      rest: { upTo: this.#lastFetch, end: { cause } },
    } as const;
    const logs = [...partitions.values()].flatMap(({ log }) => log ?? []);
    this.#forget(session);
    await this.#settle(session, logs, release);
  }

  /** Ends or confirms the leases of one fetch. It leaves alone what the member has acquired since, also of the same records. Never rejects. */
  async release(
    name: SessionName,
    logs: readonly ChannelName[],
    fetch: WindowRelease['fetches'][number],
  ): Promise<void> {
    if (logs.length > 0) await this.#settle(name, logs, { fetches: [fetch], rest: undefined });
  }

  /** Never rejects: a lock that cannot be released expires. */
  async #settle(
    { groupId: window, memberId: holder }: SessionName,
    logs: readonly ChannelName[],
    settlements: WindowRelease,
  ): Promise<void> {
    await mapInSlices(logs, (channel) =>
      this.#broker.batches
        .settle({ channel, window, holder, node: this.#node, settlements })
        .catch(() => undefined),
    );
  }

  #sessionsOf(connection: Connection): Set<ShareSession> {
    const known = this.#byConnection.get(connection);
    if (known !== undefined) return known;
    const sessions = new Set<ShareSession>();
    this.#byConnection.set(connection, sessions);
    connection.signal.addEventListener('abort', () => sessions.forEach((one) => void this.close(one)));
    return sessions;
  }

  #forget(session: ShareSession): void {
    const { connection, partitions } = session;
    this.#byName.delete(keyOf(session));
    this.#sessionsOf(connection).delete(session);
    holderOf(connection.socket).release('unsettled', partitions.size * PARTITION_BYTES);
  }
}

function keyOf({ groupId, memberId }: SessionName): string {
  return `${memberId.length} ${memberId}${groupId}`;
}

function notFound(): KafkaError {
  return new KafkaError(
    ErrorCode.SHARE_SESSION_NOT_FOUND,
    'The member has no share session with this broker.',
  );
}

function limitReached(): KafkaError {
  const { shareSessionsMax, subscribedPartitionsMax } = GROUP_LIMITS;
  return new KafkaError(
    ErrorCode.SHARE_SESSION_LIMIT_REACHED,
    `A connection may have ${shareSessionsMax} share sessions, with ${subscribedPartitionsMax} partitions in all.`,
  );
}
