import type { Steps } from '../../../../base/slices.ts';
import { nextTurn } from '../../../../base/turn.ts';
import { partitionKey } from '../../groups/consumer/partitions.ts';
import type { Call, Handler } from '../../session/handler.ts';
import {
  acknowledge,
  byTopic,
  lockDurationMs,
  requireSessionName,
  type PartitionResult,
} from '../../share/acknowledgements.ts';
import { Acquisition, type FetchedShare } from '../../share/acquisition.ts';
import { CLOSING, OPENING, type ShareSession } from '../../share/sessions.ts';
import type { ShareFetchRequest } from '../../wire/gen/messages.ts';
import { invalidRequest } from '../admin/outcomes.ts';
import { withGroup } from '../groups/group-call.ts';
import { fetchWithinQuota } from '../../session/quota.ts';
import { ResponseDeadline } from '../../share/response-deadline.ts';

export const shareFetch: Handler<'ShareFetch'> = {
  versions: [1, 2],
  handle: (request, call) =>
    withGroup(call, request.groupId ?? '', async () => {
      const { slice } = call.connection;
      const deadline = new ResponseDeadline(call, 'ShareFetch', request.maxWaitMs);
      // With many partitions, decoding the request, updating the session and encoding the response each need a turn of their own.
      if (slice.isSpent()) await slice.next();
      const isClosing = request.shareSessionEpoch === CLOSING;
      const hasAcks = request.topics.some(({ partitions }) =>
        partitions.some((one) => one.acknowledgementBatches.length > 0),
      );
      const session = sessionOf(request, hasAcks, call);
      const acquisition =
        isClosing || request.isRenewAck ? undefined : new Acquisition(session, request, call, deadline);
      let responses: Responses;
      try {
        responses = await respond({ session, request, hasAcks, acquisition, deadline }, call);
      } catch (caught) {
        acquisition?.finish(false);
        throw caught;
      }
      if (acquisition?.finish(true) === false) responses = withoutRecords(responses);
      return {
        throttleTimeMs: call.connection.throttleTimeMs,
        acquisitionLockTimeoutMs: lockDurationMs(session, call),
        responses,
      };
    }),
};

type Responses = ReturnType<typeof byTopic<FetchedShare>>;

interface Fetch {
  readonly session: ShareSession;
  readonly request: ShareFetchRequest;
  readonly hasAcks: boolean;
  readonly deadline: ResponseDeadline;
  /** Absent if the request only closes its session or renews locks. */
  readonly acquisition: Acquisition | undefined;
}

async function respond(
  { session, request, hasAcks, acquisition, deadline }: Fetch,
  call: Call,
): Promise<Responses> {
  const { slice } = call.connection;
  const fetch = async (): Promise<FetchedShare[]> => {
    if (acquisition === undefined) return [];
    // The members that are waiting come first for what the acknowledgements free.
    if (hasAcks) await nextTurn();
    if (slice.isSpent()) await slice.next();
    return fetchWithinQuota(call, request, (limited) => acquisition.run(limited));
  };
  // The records are read while the acknowledgements are on their way to the disk.
  const [acknowledged, fetched] = await Promise.all([
    hasAcks ? acknowledge(session, request, call, deadline) : [],
    fetch(),
  ]);
  if (request.shareSessionEpoch === CLOSING) await call.shared.shares.sessions.close(session);
  const responses = byTopic(hasAcks ? await slice.run(joined(fetched, acknowledged)) : fetched);
  if (slice.isSpent()) await slice.next();
  return responses;
}

function withoutRecords(responses: Responses): Responses {
  return responses.map(({ topicId, partitions }) => ({
    topicId,
    partitions: partitions.map((one) => ({ ...one, records: [], acquiredRecords: [] })),
  }));
}

function sessionOf(request: ShareFetchRequest, hasAcks: boolean, { shared, connection }: Call): ShareSession {
  const { shareSessionEpoch: epoch, maxBytes, minBytes, maxRecords, maxWaitMs } = request;
  const { sessions } = shared.shares;
  const name = requireSessionName(request);
  if (request.isRenewAck && [maxBytes, minBytes, maxRecords, maxWaitMs].some((limit) => limit !== 0))
    throw invalidRequest(
      'A fetch that renews locks must have 0 for MaxBytes, MinBytes, MaxRecords and MaxWaitMs.',
    );
  if (epoch === OPENING && hasAcks)
    throw invalidRequest('The fetch that opens a share session cannot acknowledge records.');
  const session = epoch === OPENING ? sessions.open(name, connection) : sessions.advance(name, epoch);
  const added = request.topics.map(({ topicId, partitions }) => ({
    topicId,
    partitions: partitions.map((one) => one.partitionIndex),
  }));
  if (epoch !== CLOSING)
    sessions.update(session, added, epoch === OPENING ? [] : request.forgottenTopicsData);
  return session;
}

function* joined(
  fetched: readonly FetchedShare[],
  acknowledged: readonly PartitionResult[],
): Steps<Iterable<FetchedShare>> {
  const results = new Map<string, FetchedShare>();
  for (const one of fetched) {
    results.set(partitionKey(one.topicId, one.partitionIndex), one);
    yield;
  }
  for (const { topicId, partitionIndex, errorCode, errorMessage } of acknowledged) {
    const key = partitionKey(topicId, partitionIndex);
    const result = results.get(key) ?? { topicId, partitionIndex, records: [] };
    // The first failure stays if a request repeats a partition.
    if (result.acknowledgeErrorCode === undefined)
      results.set(key, { ...result, acknowledgeErrorCode: errorCode, acknowledgeErrorMessage: errorMessage });
    yield;
  }
  return results.values();
}
