import { setMaxListeners } from 'node:events';
import { realTime } from '../../../base/clock.ts';
import { within } from '../../../base/within.ts';
import { BrokerError, OUTCOME_UNKNOWN } from '../../../core/errors.ts';
import { notLeader } from '../../../core/ports/leadership.ts';
import type { ServedBy } from '../../../core/ports/services.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import { repeatIfInterrupted } from '../../kit/forwarding/repeat.ts';
import { USED_KIND } from '../../kit/hosting/protocol-use.ts';
import type { ReaderQuery } from '../../kit/resources/partitions.ts';
import type { GroupOperations } from '../groups/operations.ts';
import type { GroupStats } from '../resources/group-stats.ts';
import { TOPIC_KIND } from '../topics/names.ts';
import type { ProgressSources } from '../tracing/group-progress.ts';
import type { FirstFetch } from '../tracing/group-starts.ts';
import type { TransactionOperations } from '../transactions/operations.ts';
import {
  COORDINATORS,
  type OtherCoordinators,
  type PartitionCall,
  type OperationName,
  type RequestOf,
  type ResultOf,
} from './calls.ts';
import { ClusterCounts } from './cluster-counts.ts';
import { LedPartition, type LedPartitionParts } from './led-partition.ts';
import { unpackGroup } from './packed-groups.ts';
import { pendingRecordsIn } from './pending-offsets.ts';
import { KEYED_KINDS } from './records.ts';

const NAME = 'kafka';
/** How long a call waits for its partition to copy the records from the catalog. */
const OPEN_WAIT_MS = 3_000;
/** How long a caller waits for a partition that it can do without. */
const OPTIONAL_ANSWER_MS = 1_000;
/** How long a list waits for a partition to get a leader. */
const LIST_WAIT_MS = 3_000;

type Routed<Name extends OperationName, Id> = (
  request: RequestOf<Name> & Id,
  signal?: AbortSignal,
) => Promise<ResultOf<Name>>;

/** One node's part in a cluster with several partitions: it coordinates for the partitions that it leads, and reaches the others. See docs/adr/0084. */
export class PartitionedCoordinators implements OtherCoordinators {
  readonly groups: GroupOperations;
  readonly transactions: TransactionOperations;
  readonly progress: ProgressSources;
  readonly #parts: Omit<LedPartitionParts, 'observe'>;
  readonly #service: ServedBy<typeof COORDINATORS>;
  readonly #led = new Map<number, LedPartition>();
  readonly #opening = new Map<number, PromiseWithResolvers<undefined>>();
  readonly #stopping = new Set<Promise<void>>();
  readonly #stops: (() => void)[];

  constructor(parts: Pick<LedPartitionParts, 'config' | 'context' | 'placement'>) {
    const { placement, context } = parts;
    const clusterCounts = new ClusterCounts(
      () => this.#reachable('counts', undefined),
      realTime(context.clock),
    );
    this.#service = COORDINATORS.serve(placement, (call, signal) => this.#run(call, signal));
    this.#parts = { ...parts, calls: this, clusterCounts };
    this.groups = routedGroups(this);
    this.transactions = routedTransactions(this);
    this.progress = routedProgress(this);
    this.#stops = [this.#service.stop];
  }

  /** From now on, this node coordinates for the partitions that it leads. */
  start(observe: LedPartitionParts['observe']): void {
    const { placement, context } = this.#parts;
    const close = placement.state.keep({
      name: NAME,
      kinds: KEYED_KINDS,
      derive: () => pendingRecordsIn(context.ownBroker.registry),
      open: (store) => this.#open(new LedPartition(store, { ...this.#parts, observe })),
    });
    this.#stops.push(close);
  }

  /** One for each partition that this node coordinates now. */
  get registries(): readonly RegistryView[] {
    return [...this.#led.values()].filter(({ store }) => store.isHeld).map(({ registry }) => registry);
  }

  /** See `GroupStarts.identify`. A Fetch waits for this, so it does without the partitions that have no leader. */
  async identify(fetch: FirstFetch, signal?: AbortSignal): Promise<(string | undefined)[]> {
    const found = (await this.#reachable('countCandidates', fetch)).filter(({ counts }) =>
      counts.some(({ own, free }) => own + free > 0),
    );
    const totals = fetch.partitions.map((_, i) => ({
      own: found.reduce((sum, { counts }) => sum + (counts[i]?.own ?? 0), 0),
      free: found.reduce((sum, { counts }) => sum + (counts[i]?.free ?? 0), 0),
    }));
    const answers = await Promise.all(
      found.map(({ partition }) => this.#at(partition, 'identify', { ...fetch, totals }, signal)),
    );
    return fetch.partitions.map((_, i) => answers.find((groups) => groups[i] !== undefined)?.[i]);
  }

  async storedGroups(query: ReaderQuery): Promise<GroupStats[]> {
    const { registry } = this.#parts.context.ownBroker;
    // Until Kafka is used, there are no groups, and the other nodes have not loaded the code that would say so.
    if (registry.get(USED_KIND, NAME) === undefined && registry.count(TOPIC_KIND) === 0) return [];
    if (query.id !== undefined) return (await this.byKey(query.id, 'storedGroups', query)).map(unpackGroup);
    const all = await (query.isForCount === true
      ? this.#reachable('storedGroups', query)
      : this.all('storedGroups', query));
    return all.flat().map(unpackGroup);
  }

  byKey<Name extends OperationName>(
    key: string,
    name: Name,
    request: RequestOf<Name>,
    signal?: AbortSignal,
  ): Promise<ResultOf<Name>> {
    return this.#at(this.#parts.placement.partitionOf({ key }), name, request, signal);
  }

  /** Rejects unless every partition answers. */
  all<Name extends OperationName>(name: Name, request: RequestOf<Name>): Promise<ResultOf<Name>[]> {
    const { placement, context } = this.#parts;
    const waiting = new AbortController();
    const timer = realTime(context.clock).after(LIST_WAIT_MS, () => waiting.abort());
    setMaxListeners(0, waiting.signal);
    const calls = placement.state
      .keyedPartitions()
      .map((one) => this.#at(one, name, request, waiting.signal));
    return Promise.all(calls).finally(() => timer.cancel());
  }

  async idOfProducer(producerId: number): Promise<string | undefined> {
    return (await this.all('idOfProducer', producerId)).find((id) => id !== undefined);
  }

  async stop(): Promise<void> {
    for (const stop of this.#stops) stop();
    for (const opening of this.#opening.values()) opening.resolve(undefined);
    await Promise.all(this.#stopping);
  }

  /** The answers that arrive soon, in any order. Never rejects. */
  async #reachable<Name extends OperationName>(
    name: Name,
    request: RequestOf<Name>,
  ): Promise<ResultOf<Name>[]> {
    const { placement, context } = this.#parts;
    const results: ResultOf<Name>[] = [];
    const calls = placement.state
      .keyedPartitions()
      .map(async (one) => results.push(await this.#at(one, name, request)));
    await within(realTime(context.clock), OPTIONAL_ANSWER_MS, Promise.allSettled(calls));
    return [...results];
  }

  #at<Name extends OperationName>(
    partition: number,
    name: Name,
    request: RequestOf<Name>,
    signal?: AbortSignal,
  ): Promise<ResultOf<Name>> {
    const call: PartitionCall = [partition, name, request];
    return this.#service.ask({ partition }, call, signal) as Promise<ResultOf<Name>>;
  }

  #open(led: LedPartition): () => void {
    const { partition } = led.store;
    this.#led.set(partition, led);
    this.#opening.get(partition)?.resolve(undefined);
    this.#opening.delete(partition);
    return () => {
      this.#led.delete(partition);
      const stopped: Promise<void> = led.stop().finally(() => this.#stopping.delete(stopped));
      this.#stopping.add(stopped);
    };
  }

  async #run([partition, name, request]: PartitionCall, signal?: AbortSignal): Promise<unknown> {
    const { operations, store } = this.#led.get(partition) ?? (await this.#opened(partition));
    if (!Object.hasOwn(operations, name))
      throw new BrokerError(
        'unavailable',
        `The leader of partition ${partition} does not know ${COORDINATORS.name}.${name}`,
      );
    // Many answers and refusals come from memory alone, so nothing else would notice that another leader has taken over meanwhile.
    return operations[name](request as never, signal).finally(() => {
      if (!store.isHeld) throw new BrokerError('unavailable', notLeader().message, OUTCOME_UNKNOWN);
    });
  }

  async #opened(partition: number): Promise<LedPartition> {
    const opening = this.#opening.getOrInsertComputed(partition, () => Promise.withResolvers<undefined>());
    await within(this.#parts.context.clock, OPEN_WAIT_MS, opening.promise);
    const led = this.#led.get(partition);
    if (led !== undefined) return led;
    throw new BrokerError(
      'unavailable',
      `Partition ${partition} is still loading Kafka's groups and transactions. Try again`,
    );
  }
}

// Sends each operation to the partition of its id, or asks all partitions and joins their answers.
function routedGroups(calls: PartitionedCoordinators): GroupOperations {
  const byId =
    <Name extends OperationName>(name: Name): Routed<Name, { readonly groupId: string }> =>
    (request, signal) =>
      calls.byKey(request.groupId, name, request, signal);
  return {
    join: byId('join'),
    sync: byId('sync'),
    heartbeat: byId('heartbeat'),
    leave: byId('leave'),
    consumerHeartbeat: byId('consumerHeartbeat'),
    shareHeartbeat: byId('shareHeartbeat'),
    openShares: byId('openShares'),
    setShareOffsets: byId('setShareOffsets'),
    deleteShareOffsets: byId('deleteShareOffsets'),
    commitOffsets: byId('commitOffsets'),
    fetchOffsets: byId('fetchOffsets'),
    setOffsets: byId('setOffsets'),
    deleteOffsets: byId('deleteOffsets'),
    describe: byId('describe'),
    delete: byId('delete'),
    setPausedAt: byId('setPausedAt'),
    list: async () =>
      (await calls.all('list', undefined)).flat().sort((a, b) => (a.groupId < b.groupId ? -1 : 1)),
    activeGroups: async () => (await calls.all('activeGroups', undefined)).flat(),
    forceRebalance: async (request) => (await calls.all('forceRebalance', request)).flat(),
  };
}

/** Clients may repeat each of these, but kafkajs passes a coordinator's failure on to the application. */
function routedTransactions(calls: PartitionedCoordinators): TransactionOperations {
  const byId =
    <Name extends OperationName>(name: Name): Routed<Name, { readonly transactionalId: string }> =>
    (request, signal) =>
      repeatIfInterrupted(() => calls.byKey(request.transactionalId, name, request, signal));
  return {
    init: byId('init'),
    addPartitions: byId('addPartitions'),
    addGroup: byId('addGroup'),
    addOffsets: byId('addOffsets'),
    end: byId('end'),
    async abortIfLate(request) {
      const id = request.transactionalId ?? (await calls.idOfProducer(request.producerId));
      return calls.byKey(id ?? request.topic, 'abortIfLate', request);
    },
  };
}

function routedProgress(calls: PartitionedCoordinators): ProgressSources {
  return {
    idOfProducer: (producerId) => calls.idOfProducer(producerId),
    async readersOf(request) {
      const all = await calls.all('readersOf', request);
      return {
        consumed: [...new Set(all.flatMap(({ consumed }) => consumed))],
        positions: new Map(
          request.partitions.map((one) => [one, all.flatMap(({ positions }) => positions.get(one) ?? [])]),
        ),
      };
    },
  };
}
