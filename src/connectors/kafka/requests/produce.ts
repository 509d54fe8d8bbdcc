import { NO_PRODUCER, type BatchPlace, type BatchRefusal, type NewBatch } from '../../../core/batch-types.ts';
import { checkStrictly } from '../records/strict-batch.ts';
import { failureOf, TOPIC_CODES } from '../session/failures.ts';
import type { Call, Handler } from '../session/handler.ts';
import { budgetOf, type ProduceCall } from '../session/produce-budget.ts';
import { requireTopic } from '../session/rights.ts';
import { timestampRangeOf, topicRulesOf, type TopicRules } from '../topics/topic-config.ts';
import { partitionLog } from '../topics/topics.ts';
import { reportRefusedBatch } from '../tracing/refusals.ts';
import { isCompressed, setLogAppendTime, setMaxTimestamp } from '../wire/batch/header.ts';
import { RecordError, validateInSlices, type ValidBatch } from '../wire/batch/validate.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import type {
  ProduceRequest,
  ProduceRequestPartitionProduceData as PartitionData,
  ProduceResponsePartition,
} from '../wire/gen/messages.ts';
import { appendInTransaction } from './transactions/transactional-batch.ts';
import { InjectedFault } from '../../../core/ports/faults.ts';
import { quotaOf } from '../session/quota.ts';

/** Earlier versions carry older record formats. They are offered all the same, because librdkafka looks for them to enable compression. */
const FIRST_VERSION = 3;
const FIRST_VERSION_WITH_ZSTD = 7;
/** The latest time that a JavaScript date can have. Later timestamps are stored, but searched for as this one. */
const TIME_MAX = 8.64e15;
/** Such a request takes a few milliseconds at most. */
const LIGHT = { batchesMax: 64, bytesMax: 2 ** 20 };
const CODES = { ...TOPIC_CODES, unavailable: ErrorCode.KAFKA_STORAGE_ERROR };

const REFUSALS: Readonly<Record<BatchRefusal, readonly [code: number, message: string]>> = {
  'stale-epoch': [
    ErrorCode.INVALID_PRODUCER_EPOCH,
    'The producer has written to this partition with a newer epoch.',
  ],
  'out-of-order': [
    ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
    "The batch does not follow the producer's last one.",
  ],
  'transaction-open': [
    ErrorCode.INVALID_TXN_STATE,
    'The batch is not transactional, but its producer has an open transaction.',
  ],
  'no-transaction': [ErrorCode.INVALID_TXN_STATE, 'The producer has no open transaction in this partition.'],
};

/** Whatever `acks` asks for, a batch is confirmed only once it is durable. */
export const produce: Handler<'Produce'> = {
  versions: [0, 11],
  isPipelined: true,
  async handle(request, { version, clientId, connection, shared, client, rights }) {
    // This file copies objects without spreads, which V8 runs property by property.
    const call = {
      version,
      clientId,
      connection,
      shared,
      client,
      rights,
      budget: budgetOf(request),
      largeBatches: 0,
    };
    const results = await (produceAtOnce(request, call) ?? produceAll(request, call));
    let next = 0;
    const responses = request.topicData.map(({ name, partitionData }) => ({
      name,
      partitionResponses: results.slice(next, (next += partitionData.length)),
    }));
    if (request.acks !== 0) return { responses, throttleTimeMs: call.connection.throttleTimeMs };
    // Closing the connection is the only way to tell such a producer that something is wrong.
    if (
      responses.some(({ partitionResponses }) =>
        partitionResponses.some(({ errorCode = 0 }) => errorCode !== 0),
      )
    )
      call.connection.isClosing = true;
    return undefined;
  },
};

/** Checks and stores the batches of a request that cannot need a pause. Returns undefined, with nothing done, for any other. */
function produceAtOnce(
  request: ProduceRequest,
  call: ProduceCall,
): Promise<ProduceResponsePartition[]> | undefined {
  if (!isLight(request) || quotaOf(call, 'send') !== undefined) return undefined;
  const responses = [];
  for (const { name, partitionData } of request.topicData)
    for (const data of partitionData) responses.push(produceTo(name, data, request, call));
  return Promise.all(responses);
}

/** A compressed batch is not, because it may expand to much. */
function isLight({ topicData }: ProduceRequest): boolean {
  let batches = 0;
  let bytes = 0;
  for (const { partitionData } of topicData) {
    for (const { records } of partitionData) {
      if (records === null || isCompressed(records)) return false;
      batches++;
      bytes += records.length;
    }
  }
  return batches <= LIGHT.batchesMax && bytes <= LIGHT.bytesMax;
}

/** Checks and stores the batches in order. If it takes several turns to begin them all, the connection's later requests wait. */
async function produceAll(request: ProduceRequest, call: ProduceCall): Promise<ProduceResponsePartition[]> {
  const { slice, produceGate } = call.connection;
  const responses = [];
  const quota = quotaOf(call, 'send');
  const pause = quota && call.connection.pauseBeforeFirst('send', quota);
  let release = pause && produceGate.hold();
  if (pause !== undefined) await pause;
  for (const { name, partitionData } of request.topicData) {
    for (const data of partitionData) {
      if (responses.length > 0 && slice.isSpent()) {
        release ??= produceGate.hold();
        await slice.next();
      }
      const largeBefore = call.largeBatches;
      const response = produceTo(name, data, request, call);
      // A rejection is passed on only after the last batch has begun.
      const ended = response.catch(() => undefined);
      responses.push(response);
      if (call.largeBatches === largeBefore) continue;
      release ??= produceGate.hold();
      await ended;
    }
  }
  release?.();
  return Promise.all(responses);
}

async function produceTo(
  name: string,
  { index, records }: PartitionData,
  request: ProduceRequest,
  call: ProduceCall,
): Promise<ProduceResponsePartition> {
  const { shared, connection } = call;
  try {
    requireSupported(request, call.version);
    const topic = requireTopic(call, name, { isWritten: true });
    const channel = partitionLog(topic, index);
    const rules = topicRulesOf(topic.configs, shared.config);
    let valid = validate(records, rules, call);
    if (valid instanceof Promise) {
      call.largeBatches++;
      valid = await valid;
    }
    if (connection.hasFailedBatch)
      throw new KafkaError(CODES.unavailable, 'An earlier batch was not stored.');
    const batch = checkedBatch({ channel, body: records as Uint8Array }, valid, rules, call);
    checkStrictly(name, valid, rules, { strict: shared.strict, clock: connection.context.clock });
    connection.mute(quotaOf(call, 'send')?.charge({ messages: batch.count, bytes: batch.body.length }) ?? 0);
    const place = { transactionalId: request.transactionalId, topic: name, partition: index };
    const result = await shared.faults.produce(batch, call, () => store(batch, place, call));
    const logAppendTimeMs = rules.usesLogAppendTime ? batch.maxTime : -1;
    return { index, baseOffset: result.offset, logAppendTimeMs, logStartOffset: result.startOffset };
  } catch (caught) {
    reportRefusedBatch(call, caught, { name, index, records });
    const failure = failureOf(caught, call, CODES);
    // The client will send this batch again, and the later ones that it has sent meanwhile must not overtake it.
    if (failure.errorCode === CODES.unavailable && !(caught instanceof InjectedFault && caught.isPartial)) {
      connection.isClosing = true;
      connection.hasFailedBatch = true;
    }
    const recordErrors = caught instanceof RecordError ? caught.recordErrors : [];
    return { index, baseOffset: -1, recordErrors, ...failure };
  }
}

async function store(
  batch: NewBatch,
  place: Parameters<typeof appendInTransaction>[1],
  call: Call,
): Promise<BatchPlace> {
  const { client, shared } = call;
  const result = await (batch.kind === 'transactional'
    ? appendInTransaction(batch, place, call)
    : client.broker.batches.append(batch));
  if (!('offset' in result)) throw new KafkaError(...REFUSALS[result.outcome]);
  if (result.outcome === 'stored') {
    shared.counters.produced_records_total += batch.count;
    shared.counters.produced_bytes_total += batch.body.length;
  }
  shared.traces.produced(batch, result);
  return result;
}

function requireSupported({ acks }: ProduceRequest, version: number): void {
  if (version < FIRST_VERSION)
    throw new KafkaError(ErrorCode.UNSUPPORTED_VERSION, `Produce needs version ${FIRST_VERSION} or later.`);
  if (acks < -1 || acks > 1)
    throw new KafkaError(ErrorCode.INVALID_REQUIRED_ACKS, 'acks must be 0, 1 or all.');
}

function validate(
  records: Uint8Array | null,
  rules: TopicRules,
  { connection, budget }: ProduceCall,
): ValidBatch | Promise<ValidBatch> {
  const { timestampMin = -Infinity, timestampMax = Infinity } = timestampRangeOf(
    rules,
    connection.context.clock,
  );
  return validateInSlices(records, {
    batchBytesMax: rules.batchBytesMax,
    requiresKeys: rules.isCompacted,
    budget,
    report: budget,
    timestampMin,
    timestampMax,
  });
}

/** Checks the header of valid records and corrects their timestamps in place. They are stored as they came, still compressed. */
function checkedBatch(
  { channel, body }: Pick<NewBatch, 'channel' | 'body'>,
  { header, maxTimestamp }: ValidBatch,
  { usesLogAppendTime }: TopicRules,
  { version, client, connection }: ProduceCall,
): NewBatch {
  if (header.compression === 'zstd' && version < FIRST_VERSION_WITH_ZSTD)
    throw new KafkaError(
      ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
      `zstd needs Produce version ${FIRST_VERSION_WITH_ZSTD}.`,
    );
  const hasProducer = header.producerId > NO_PRODUCER;
  if (
    hasProducer
      ? header.producerEpoch < 0 || header.producerId >= Number.MAX_SAFE_INTEGER
      : header.isTransactional
  )
    throw new KafkaError(ErrorCode.INVALID_RECORD, 'The record batch has an invalid producer id or epoch.');
  const time = usesLogAppendTime ? connection.context.clock.now() : maxTimestamp;
  if (usesLogAppendTime) setLogAppendTime(body, time);
  else setMaxTimestamp(body, time);
  return {
    channel,
    kind: header.isTransactional ? 'transactional' : 'records',
    body,
    count: header.recordCount,
    maxTime: Math.min(time, TIME_MAX),
    producerId: hasProducer ? header.producerId : NO_PRODUCER,
    producerEpoch: hasProducer ? header.producerEpoch : 0,
    firstSequence: hasProducer ? header.baseSequence : 0,
    clientId: client.clientId,
  };
}
