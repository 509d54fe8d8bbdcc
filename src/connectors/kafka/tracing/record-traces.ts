import { nextTurn } from '../../../base/turn.ts';
import type { BatchPlace, BatchPage, NewBatch } from '../../../core/batch-types.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { LogReaders } from '../../../core/ports/log-readers.ts';
import { PLAIN_VIEW, type MessageEvents, type ProtocolView } from '../../../core/ports/observer.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import { connectionOf } from '../../../transport/net/consumer-connection.ts';
import type { CommitEvent, GroupCoordinator } from '../groups/coordinator.ts';
import { GROUP_LIMITS } from '../groups/limits.ts';
import { whileLeading } from '../network/while-leading.ts';
import { hostOf } from '../requests/groups/group-call.ts';
import type { Connection } from '../session/connection.ts';
import type { Call } from '../session/handler.ts';
import { channelOf, topicOfChannel } from '../topics/names.ts';
import { findTopic } from '../topics/topics.ts';
import type { TransactionCoordinator } from '../transactions/coordinator.ts';
import { GroupProgress } from './group-progress.ts';
import { GroupStarts, type FirstFetch } from './group-starts.ts';
import { groupNameOf } from './group-names.ts';
import { RecordEvents, resourceOf } from './record-events.ts';
import { contentOfMessage } from './traced-records.ts';
import type { Shared } from '../shared.ts';
import type { WindowEvent } from '../../../core/window-types.ts';
import { shareSteps } from './share-steps.ts';

/** The partitions that are remembered for one connection. */
const PARTITIONS_MAX = 10_000;

/** One partition of a Fetch. */
export interface Fetched {
  readonly log: ChannelName;
  /** The offset that the client has asked for. */
  readonly from: number;
  readonly pages: readonly Pick<BatchPage, 'batches' | 'aborted'>[];
}

/** What is known of a connection that fetches a partition. */
interface Fetcher {
  readonly topicId: string;
  readonly lowestOffset: number;
  readonly groupId: string | undefined;
}

interface Operations {
  readonly identify: (fetch: FirstFetch, signal?: AbortSignal) => Promise<(string | undefined)[]>;
  readonly explain: LogReaders['explain'];
}

/** The connector's part in traces and waits. Its methods do nothing while events are not observed. */
export class RecordTraces {
  readonly view: ProtocolView;
  readonly reports: RecordEvents;
  readonly #events: MessageEvents;
  readonly #clock: ServerContext['clock'];
  readonly #operations: Operations;
  readonly #fetchers = new WeakMap<Connection, Map<ChannelName, Fetcher>>();

  constructor(
    context: ServerContext,
    coordinator: GroupCoordinator,
    transactions: TransactionCoordinator,
    partitioned: Shared['partitioned'],
  ) {
    const starts = new GroupStarts(coordinator);
    const progress = new GroupProgress(context, coordinator, starts);
    this.reports = new RecordEvents(context);
    this.#events = context.events;
    this.#clock = context.clock;
    this.#operations =
      partitioned === undefined
        ? whileLeading<Operations>(context, {
            identify: async (fetch, signal) => starts.identify(fetch, signal),
            explain: (request) => progress.explain(request),
          })
        : {
            identify: (fetch, signal) => partitioned.identify(fetch, signal),
            explain: (request) => progress.explain(request, partitioned.progress),
          };
    this.observe(coordinator, transactions, starts);
    this.view = {
      ...PLAIN_VIEW,
      resourceOf,
      contentOf: contentOfMessage,
      unsearchedProperties: ['clientId', 'partition', 'offset', 'timestamp', 'tombstone'],
      // The test API, which alone asks for lags, runs only on a single node.
      readers: { explain: this.#operations.explain, lags: (isResource) => progress.lags(isResource) },
    };
  }

  observe(groups: GroupCoordinator, transactions: TransactionCoordinator, starts: GroupStarts): void {
    groups.onCommit = (commit) => this.#committed(commit, starts);
    transactions.onEnd = (end) => {
      if (this.#events.isObserved) this.reports.transactionEnded(end);
    };
  }

  produced(batch: NewBatch, outcome: BatchPlace): void {
    if (outcome.outcome === 'duplicate') this.#events.countDrops('duplicate', batch.count);
    if (this.#events.isObserved) this.reports.produced(batch, outcome);
  }

  /** Call it before a Fetch waits, because a group that starts at the end of a partition may wait for long. */
  async fetching(partitions: readonly Fetched[], call: Call): Promise<void> {
    if (!this.#events.isObserved) return;
    const { connection, client } = call;
    const earlier = this.#fetchers.get(connection);
    const known =
      earlier !== undefined && earlier.size < PARTITIONS_MAX ? earlier : new Map<ChannelName, Fetcher>();
    this.#fetchers.set(connection, known);
    const first = partitions.flatMap(({ log, from: offset }) => {
      const { topic, partition } = topicOfChannel(log);
      const topicId = findTopic(client.broker.registry, topic)?.id ?? '';
      const fetcher = known.get(log);
      return fetcher?.topicId === topicId && fetcher.lowestOffset <= offset
        ? []
        : { topic, topicId, partition, offset };
    });
    if (first.length === 0) return;
    const clientId = call.clientId.slice(0, GROUP_LIMITS.labelCharsMax);
    const fetch = {
      connectionId: consumerOf(call)?.id ?? '',
      clientId,
      host: hostOf(call),
      partitions: first,
    };
    // Without a coordinator, the next Fetch tries again.
    const groups = await this.#operations.identify(fetch, connection.signal).catch(() => undefined);
    if (groups === undefined) return;
    for (const [i, { topic, topicId, partition, offset }] of first.entries())
      known.set(channelOf(topic, partition), { topicId, lowestOffset: offset, groupId: groups[i] });
  }

  async fetched(partitions: readonly Fetched[], call: Call): Promise<void> {
    if (!this.#events.isObserved) return;
    const filled = partitions.filter(({ pages }) => pages.some(({ batches }) => batches.length > 0));
    if (filled.length === 0) return;
    // A waiting Fetch is woken before the Produce or the transaction that has woken it reports its records.
    await nextTurn();
    if (call.connection.socket.destroyed) return;
    for (const one of filled) {
      const groupId = this.#fetchers.get(call.connection)?.get(one.log)?.groupId;
      const consumer = groupId === undefined ? call.client.clientId : groupNameOf(groupId);
      await this.reports.delivered(one, one.pages, { consumer, connection: consumerOf(call) });
    }
  }

  /** See `WindowHooks.report`. */
  shared(log: ChannelName, groupId: string, events: readonly WindowEvent[]): void {
    const at = this.#clock.now();
    const ranges = events.map((one) => ({
      from: one.first,
      to: one.end,
      ids: one.ids,
      steps: shareSteps(groupId, one, at),
    }));
    this.reports.shared(
      log,
      ranges.filter(({ steps }) => steps.length > 0),
    );
  }

  async stop(): Promise<void> {
    await this.reports.settled();
  }

  /** A group's first commit does not acknowledge the records before its start. */
  #committed(commit: CommitEvent, starts: GroupStarts): void {
    if (!this.#events.isObserved) return;
    const { groupId, topic, partition, offset: to } = commit;
    const from = Math.max(commit.previous ?? starts.startOf(groupId, commit) ?? 0, 0);
    if (from < to) this.reports.committed({ log: channelOf(topic, partition), from, to }, groupId);
  }
}

export function consumerOf({ connection }: Call): ReturnType<typeof connectionOf> {
  return connectionOf(connection.socket, () => ({ name: connection.clientId, library: connection.library }));
}
