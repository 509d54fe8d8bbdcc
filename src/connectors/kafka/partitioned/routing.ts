// Sends each operation to the partition of its id, or asks all partitions and joins their answers.
import type { GroupOperations } from '../groups/operations.js';
import type { ProgressSources } from '../tracing/group-progress.js';
import type { FirstFetch } from '../tracing/group-starts.js';
import type { TransactionOperations } from '../transactions/operations.js';
import type { OperationName, PartitionCalls, RequestOf, ResultOf } from './calls.js';

type Routed<Name extends OperationName, Id> = (
  request: RequestOf<Name> & Id,
  signal?: AbortSignal,
) => Promise<ResultOf<Name>>;

export function routedGroups(calls: PartitionCalls): GroupOperations {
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
    commitOffsets: byId('commitOffsets'),
    fetchOffsets: byId('fetchOffsets'),
    setOffsets: byId('setOffsets'),
    deleteOffsets: byId('deleteOffsets'),
    describe: byId('describe'),
    delete: byId('delete'),
    list: async () =>
      (await calls.all('list', undefined)).flat().sort((a, b) => (a.groupId < b.groupId ? -1 : 1)),
    activeGroups: async () => (await calls.all('activeGroups', undefined)).flat(),
    forceRebalance: async (request) => (await calls.all('forceRebalance', request)).flat(),
  };
}

export function routedTransactions(calls: PartitionCalls): TransactionOperations {
  const byId =
    <Name extends OperationName>(name: Name): Routed<Name, { readonly transactionalId: string }> =>
    (request) =>
      calls.byKey(request.transactionalId, name, request);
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

export function routedProgress(calls: PartitionCalls): ProgressSources {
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

/** See `GroupStarts.identify`. A Fetch waits for this, so it does without the partitions that have no leader. */
export async function identifyGroups(
  calls: PartitionCalls,
  fetch: FirstFetch,
  signal?: AbortSignal,
): Promise<(string | undefined)[]> {
  const found = (await calls.reachable('countCandidates', fetch)).filter(({ counts }) =>
    counts.some(({ own, free }) => own + free > 0),
  );
  const totals = fetch.partitions.map((_, i) => ({
    own: found.reduce((sum, { counts }) => sum + (counts[i]?.own ?? 0), 0),
    free: found.reduce((sum, { counts }) => sum + (counts[i]?.free ?? 0), 0),
  }));
  const answers = await Promise.all(
    found.map(({ partition }) => calls.at(partition, 'identify', { ...fetch, totals }, signal)),
  );
  return fetch.partitions.map((_, i) => answers.find((groups) => groups[i] !== undefined)?.[i]);
}
