import { setImmediate as nextTurn } from 'node:timers/promises';
import { realTime } from '../../../base/clock.js';
import type { BatchPage, BatchPosition } from '../../../core/batch-types.js';
import { wireBatchesOf } from '../records/wire-batches.js';
import { failureOf } from '../session/failures.js';
import type { Call, Handler } from '../session/handler.js';
import { requireTopic, requireTopicById } from '../session/rights.js';
import { channelOf } from '../topics/names.js';
import { partitionLog } from '../topics/topics.js';
import { ErrorCode, KafkaError } from '../wire/errors.js';
import type { FetchRequest, FetchResponsePartitionData } from '../wire/gen/messages.js';

const FIRST_VERSION_WITH_TOPIC_IDS = 13;
export const READ_COMMITTED = 1;
/** As Kafka's `fetch.max.bytes`. */
const RESPONSE_BYTES_MAX = 55 * 2 ** 20;
/** Other connections are served after this many partitions. */
const READS_PER_TURN = 1_000;
const WAIT_MS_MAX = 5 * 60_000;

/** One partition of a Fetch, with what has been read for it so far. */
interface Reading {
  readonly partitionIndex: number;
  /** Undefined if the partition has an error. `offset` is where reading goes on. */
  position: BatchPosition | undefined;
  errorCode: number;
  bytesLeft: number;
  readonly pages: BatchPage[];
  readonly records: Uint8Array[];
}

/** Fetch sessions are declined with the session id 0, so every request lists all its partitions. */
export const fetch: Handler<'Fetch'> = {
  versions: [4, 17],
  async handle(request, call) {
    if (request.sessionEpoch > 0) return { errorCode: ErrorCode.FETCH_SESSION_ID_NOT_FOUND };
    const topics = readingsOf(request, call);
    await readUntilEnough(topics.flat(), request, call);
    const responses = request.topics.map(({ topic, topicId }, i) => ({
      topic,
      topicId,
      partitions: topics[i]?.map((reading) => responseOf(reading, request.isolationLevel === READ_COMMITTED)),
    }));
    return { responses };
  },
};

function readingsOf({ topics }: FetchRequest, call: Call): Reading[][] {
  const { client, version, connection } = call;
  const consumes = new Set<string>();
  const readings = topics.map(({ topic: name, topicId, partitions }) =>
    partitions.map(({ partition, fetchOffset, partitionMaxBytes }): Reading => {
      const reading = { partitionIndex: partition, bytesLeft: partitionMaxBytes, pages: [], records: [] };
      try {
        const topic =
          version >= FIRST_VERSION_WITH_TOPIC_IDS
            ? requireTopicById(client, 'read', topicId)
            : requireTopic(client, 'read', name);
        consumes.add(channelOf(topic.name));
        return {
          ...reading,
          errorCode: 0,
          position: { channel: partitionLog(topic, partition), offset: fetchOffset },
        };
      } catch (caught) {
        return { ...reading, errorCode: failureOf(caught, call).errorCode, position: undefined };
      }
    }),
  );
  connection.consumes = [...consumes];
  return readings;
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
  const budget = {
    used: 0,
    max: Math.min(request.maxBytes, RESPONSE_BYTES_MAX),
    isCut: false,
    committedOnly,
  };
  for (let isLastRound = false; ;) {
    for (const [i, reading] of readings.entries()) {
      if (i > 0 && i % READS_PER_TURN === 0) await nextTurn();
      await readMore(reading, budget, call);
    }
    const positions = readings.flatMap(({ position }) => position ?? []);
    const waitMs = deadline - clock.now();
    const isEnough = budget.used >= request.minBytes || budget.isCut || positions.length < readings.length;
    if (isEnough || isLastRound || waitMs <= 0 || positions.length === 0 || connection.signal.aborted) break;
    // The next round reports an error of the wait for the partitions that it concerns.
    isLastRound = await client.broker.batches
      .wait({ positions, committedOnly, waitMs, signal: connection.signal })
      .then(
        () => false,
        () => true,
      );
  }
  shared.counters.fetched_bytes_total += budget.used;
}

interface Budget {
  used: number;
  readonly max: number;
  /** A partition has more records than the response can take. */
  isCut: boolean;
  readonly committedOnly: boolean;
}

async function readMore(reading: Reading, budget: Budget, call: Call): Promise<void> {
  const { position } = reading;
  if (position === undefined) return;
  const { committedOnly } = budget;
  const maxBytes = Math.min(reading.bytesLeft, budget.max - budget.used);
  try {
    const page = await call.client.broker.batches.read({
      ...position,
      maxBytes,
      atLeastOne: budget.used === 0,
      committedOnly,
    });
    const { start, stable, end } = page.offsets;
    const isOtherLog = reading.pages.length > 0 && reading.pages[0]?.logId !== page.logId;
    if (isOtherLog || position.offset < start || position.offset > end)
      throw new KafkaError(
        ErrorCode.OFFSET_OUT_OF_RANGE,
        `Offset ${position.offset} is outside the partition.`,
      );
    reading.pages.push(page);
    reading.position = { channel: position.channel, offset: page.next };
    budget.isCut ||= page.next < (committedOnly ? stable : end);
    for (const batch of wireBatchesOf(page, position.offset)) {
      reading.records.push(batch);
      reading.bytesLeft -= batch.length;
      budget.used += batch.length;
    }
  } catch (caught) {
    reading.errorCode = failureOf(caught, call).errorCode;
    reading.position = undefined;
  }
}

function responseOf(
  { partitionIndex, errorCode, pages, records }: Reading,
  committedOnly: boolean,
): FetchResponsePartitionData {
  const offsets = pages.at(-1)?.offsets;
  if (errorCode !== 0 || offsets === undefined)
    return { partitionIndex, errorCode, highWatermark: -1, records: [] };
  // A transaction that spans two pages is listed in both.
  const aborted = new Map(pages.flatMap((page) => page.aborted).map((one) => [one.firstOffset, one]));
  return {
    partitionIndex,
    highWatermark: offsets.end,
    lastStableOffset: offsets.stable,
    logStartOffset: offsets.start,
    // kafkajs reads this list in order.
    abortedTransactions: committedOnly
      ? [...aborted.values()].sort((a, b) => a.firstOffset - b.firstOffset)
      : null,
    records,
  };
}
