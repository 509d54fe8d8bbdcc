import { realTime } from '../../../base/clock.ts';
import { holderOf } from '../../../base/memory/holder.ts';
import type { Loan } from '../../../base/memory/loan.ts';
import { nextTurn } from '../../../base/turn.ts';
import type { BatchPage, BatchPosition } from '../../../core/batch-types.ts';
import { wirePageOf } from '../records/wire-batches.ts';
import { failureOf } from '../session/failures.ts';
import type { Call, Handler } from '../session/handler.ts';
import { allocatePage } from '../session/response-memory.ts';
import { requireTopic, requireTopicById } from '../session/rights.ts';
import { channelOf } from '../topics/names.ts';
import { partitionLog, type Topic } from '../topics/topics.ts';
import { joinAdjacent } from '../wire/bytes.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import type { FetchRequest, FetchResponsePartitionData } from '../wire/gen/messages.ts';
import { fetchWithinQuota } from '../session/quota.ts';

const FIRST_VERSION_WITH_TOPIC_IDS = 13;
export const READ_COMMITTED = 1;
/** As Kafka's `fetch.max.bytes`. */
const RESPONSE_BYTES_MAX = 55 * 2 ** 20;
/** The partitions that are read at once. Other connections are served between such groups. */
const READS_AT_ONCE = 100;
const WAIT_MS_MAX = 5 * 60_000;

/** One partition of a Fetch, with what has been read for it so far. */
interface Reading {
  readonly partitionIndex: number;
  /** Undefined if the partition has an error. `offset` is where reading goes on. */
  position: BatchPosition | undefined;
  errorCode: number;
  bytesLeft: number;
  /** It has more records than the response can take. */
  isCut: boolean;
  readonly pages: BatchPage[];
  readonly records: Uint8Array[];
}

/** Fetch sessions are declined with the session id 0, so every request lists all its partitions. */
export const fetch: Handler<'Fetch'> = {
  versions: [4, 17],
  async handle(request, call) {
    if (request.sessionEpoch > 0) return { errorCode: ErrorCode.FETCH_SESSION_ID_NOT_FOUND };
    const topics = readingsOf(request, call);
    await fetchWithinQuota(call, request, async (limited) => {
      const readings = topics.flat();
      await readObserved(readings, limited, call);
      return readings;
    });
    const responses = request.topics.map(({ topic, topicId }, i) => ({
      topic,
      topicId,
      partitions: topics[i]?.map((reading) => responseOf(reading, request.isolationLevel === READ_COMMITTED)),
    }));
    return { responses, throttleTimeMs: call.connection.throttleTimeMs };
  },
};

function readingsOf({ topics }: FetchRequest, call: Call): Reading[][] {
  const { version, connection } = call;
  const consumes = new Set<string>();
  const readings = topics.map(({ topic: name, topicId, partitions }) => {
    let topic: Topic | undefined;
    return partitions.map(({ partition, fetchOffset, partitionMaxBytes }) => {
      const reading: Reading = {
        partitionIndex: partition,
        position: undefined,
        errorCode: 0,
        bytesLeft: partitionMaxBytes,
        isCut: false,
        pages: [],
        records: [],
      };
      try {
        if (topic === undefined) {
          topic =
            version >= FIRST_VERSION_WITH_TOPIC_IDS
              ? requireTopicById(call, topicId)
              : requireTopic(call, name);
          consumes.add(channelOf(topic.name));
          call.shared.resets.fetching(connection, topic);
        }
        const channel = partitionLog(topic, partition);
        reading.position = { channel, offset: call.shared.resets.fetchOffsetOf(topic, channel, fetchOffset) };
      } catch (caught) {
        fail(reading, caught, call);
      }
      return reading;
    });
  });
  connection.consumes = [...consumes];
  return readings;
}

/** Reads with the test API's faults, and reports the deliveries and the new positions. */
async function readObserved(readings: readonly Reading[], request: FetchRequest, call: Call): Promise<void> {
  const { traces, faults, fetchPositions } = call.shared;
  const partitions = readings.flatMap((reading) => {
    const { position, pages } = reading;
    return position === undefined ? [] : { log: position.channel, from: position.offset, pages, reading };
  });
  const noted = partitions.map(({ log, from }) => fetchPositions.ask(call.connection, log, from));
  await traces.fetching(partitions, call);
  await faults.fetch(partitions, call, {
    read: () => readUntilEnough(readings, request, call),
    refuse: ({ reading }, fault) => fail(reading, fault, call),
  });
  for (const [i, position] of noted.entries())
    if (position !== undefined) position.next = partitions[i]?.reading.position?.offset ?? position.asked;
  await traces.fetched(partitions, call);
}

function fail(reading: Reading, caught: unknown, call: Call): void {
  reading.errorCode = failureOf(caught, call).errorCode;
  reading.position = undefined;
  reading.pages.length = 0;
}

/** Reads until the response has `minBytes`, a partition has an error or is full, or the time is up. */
async function readUntilEnough(
  readings: readonly Reading[],
  request: FetchRequest,
  call: Call,
): Promise<void> {
  const { connection, client, shared } = call;
  const clock = realTime(connection.context.clock);
  const deadline = clock.now() + Math.min(request.maxWaitMs, WAIT_MS_MAX);
  const committedOnly = request.isolationLevel === READ_COMMITTED;
  const memory = holderOf(connection.socket);
  const budget: Budget = { used: 0, max: 0, committedOnly, loan: undefined };
  for (let isLastRound = false; ;) {
    await memory.readWithin(Math.min(request.maxBytes, RESPONSE_BYTES_MAX), (maxBytes) => {
      budget.max = Math.max(maxBytes, budget.used);
      budget.loan ??= connection.responses.borrow(maxBytes);
      return readRound(readings, budget, call);
    });
    memory.measureOutput();
    const positions = readings.map(({ position }) => position).filter((position) => position !== undefined);
    const waitMs = deadline - clock.now();
    const isCut = readings.some((reading) => reading.isCut);
    const isEnough = budget.used >= request.minBytes || isCut || positions.length < readings.length;
    if (isEnough || isLastRound || waitMs <= 0 || positions.length === 0 || connection.signal.aborted) break;
    if (budget.used > 0) memory.charge('unsettled', budget.used);
    // The next round reports an error of the wait for the partitions that it concerns.
    isLastRound = await client.broker.batches
      .wait({ positions, committedOnly, waitMs, signal: connection.signal })
      .then(
        () => false,
        () => true,
      );
    if (budget.used > 0) memory.release('unsettled', budget.used);
    // New records would have ended the wait earlier, so another round would find none.
    if (!isLastRound && clock.now() >= deadline) break;
  }
  shared.counters.fetched_bytes_total += budget.used;
}

interface Budget {
  used: number;
  max: number;
  readonly committedOnly: boolean;
  loan: Loan | undefined;
}

/** Reads each partition once. A read may be a round trip to another node, so those whose limits fit into the budget together run at once. */
async function readRound(readings: readonly Reading[], budget: Budget, call: Call): Promise<void> {
  for (let [next, sinceTurn] = [0, 0]; next < readings.length;) {
    if (sinceTurn >= READS_AT_ONCE) {
      await nextTurn();
      sinceTurn = 0;
    }
    let left = budget.max - budget.used;
    const group = readings.slice(next, next + READS_AT_ONCE).filter(({ bytesLeft }, i) => {
      left -= Math.max(bytesLeft, 0);
      return i === 0 || left >= 0;
    });
    const wasEmpty = budget.used === 0;
    await Promise.all(group.map((reading) => readMore(reading, budget, call)));
    // The first batch of a response may exceed the limits, or its consumer could never move on.
    const first = wasEmpty ? group.find(({ records, isCut }) => isCut || records.length > 0) : undefined;
    if (first?.records.length === 0) await readMore(first, budget, call, true);
    next += group.length;
    sinceTurn += group.length;
  }
}

async function readMore(reading: Reading, budget: Budget, call: Call, atLeastOne = false): Promise<void> {
  const { position } = reading;
  if (position === undefined) return;
  const { committedOnly } = budget;
  const maxBytes = Math.min(reading.bytesLeft, budget.max - budget.used);
  try {
    const request = {
      channel: position.channel,
      offset: position.offset,
      maxBytes,
      atLeastOne,
      committedOnly,
      allocate: allocatePage,
      loan: budget.loan,
    };
    const read = (): Promise<BatchPage> => call.client.broker.batches.read(request);
    const { page, records } = wirePageOf(await call.shared.leaderWaits.read(request.channel, read), request);
    const { start, stable, end } = page.offsets;
    const isOtherLog = reading.pages.length > 0 && reading.pages[0]?.logId !== page.logId;
    if (isOtherLog || position.offset < start || position.offset > end)
      throw new KafkaError(
        ErrorCode.OFFSET_OUT_OF_RANGE,
        `Offset ${position.offset} is outside the partition.`,
      );
    reading.pages.push(page);
    reading.position = { channel: position.channel, offset: page.next };
    reading.isCut = page.next < (committedOnly ? stable : end);
    for (const chunk of joinAdjacent(records)) {
      reading.records.push(chunk);
      reading.bytesLeft -= chunk.length;
      budget.used += chunk.length;
    }
  } catch (caught) {
    fail(reading, caught, call);
  }
}

function responseOf(
  { partitionIndex, errorCode, pages, records }: Reading,
  committedOnly: boolean,
): FetchResponsePartitionData {
  const offsets = pages.at(-1)?.offsets;
  if (errorCode !== 0 || offsets === undefined)
    return { partitionIndex, errorCode, highWatermark: -1, records: [] };
  return {
    partitionIndex,
    highWatermark: offsets.end,
    lastStableOffset: offsets.stable,
    logStartOffset: offsets.start,
    abortedTransactions: committedOnly ? abortedIn(pages) : null,
    records,
  };
}

/** In order, as kafkajs needs them. A transaction that spans two pages is listed in both. */
function abortedIn(pages: readonly BatchPage[]): BatchPage['aborted'] {
  if (pages.every((page) => page.aborted.length === 0)) return [];
  const aborted = new Map(pages.flatMap((page) => page.aborted).map((one) => [one.firstOffset, one]));
  return [...aborted.values()].sort((a, b) => a.firstOffset - b.firstOffset);
}
