// Publishing for the admin API, which stores what a producer would.
import { fromCanonicalBase64 } from '../../../base/base64.ts';
import type { Clock } from '../../../base/clock.ts';
import { NO_PRODUCER, type NewBatch } from '../../../core/batch-types.ts';
import { BrokerError, invalidArgument } from '../../../core/errors.ts';
import {
  rejectGroups,
  type AdminMessage,
  type Preview,
  type Publish,
  type PublishRequest,
} from '../../kit/resources/resources.ts';
import { admittedBytes } from '../records/admission.ts';
import { partitionOfKey } from '../records/partitioner.ts';
import { fromPortable } from '../records/portable.ts';
import { FORMAT, type RecordContent } from '../records/translator.ts';
import { requireTopic } from '../session/rights.ts';
import type { Shared } from '../shared.ts';
import { channelOf, recordIdOf } from '../topics/names.ts';
import { timestampRangeOf, topicRulesOf, type TopicRules } from '../topics/topic-config.ts';
import { partitionLog, type Topic } from '../topics/topics.ts';
import { buildBatch } from '../wire/batch/build.ts';
import { setLogAppendTime } from '../wire/batch/header.ts';
import { brokerErrorOf } from './errors.ts';
import { KAFKA_RIGHTS } from '../session/declarations.ts';

/** Records for one partition are joined into batches of up to this size. */
const BATCH_BYTES_MAX = 256 * 1024;
/** The latest time that a JavaScript date can have. */
const TIME_MAX = 8.64e15;

interface Target {
  readonly topic: Topic;
  readonly rules: TopicRules;
  /** The partition that the channel name has chosen. */
  readonly partition: number | undefined;
  readonly clock: Clock;
}

interface Placed {
  readonly record: RecordContent;
  readonly bytes: number;
  /** Undefined: any will do. */
  readonly partition: number | undefined;
}

interface Run {
  readonly partition: number;
  readonly records: RecordContent[];
  bytes: number;
}

export function publishing(
  { config, counters, traces }: Shared,
  clock: Clock,
): { publish: Publish; preview: Preview } {
  const targetOf = ({ client, resource: { id, partition } }: PublishRequest): Target => {
    const topic = requireTopic({ client, rights: KAFKA_RIGHTS.Produce }, id, { isWritten: true });
    return { topic, rules: topicRulesOf(topic.configs, config), partition, clock };
  };
  // Records without a key go to one partition for each request, in rotation.
  let requests = 0;
  return {
    async publish(request) {
      const ids: string[] = [];
      try {
        const target = targetOf(request);
        const { runs, error } = runsOf(target, request.messages, requests++ % target.topic.partitions);
        for (const run of runs) {
          const { offset, bytes } = await append(request, target, run, traces);
          counters.produced_records_total += run.records.length;
          counters.produced_bytes_total += bytes;
          ids.push(...run.records.map((_, i) => recordIdOf(target.topic.name, run.partition, offset + i)));
        }
        return error === undefined ? { ids } : { ids, error };
      } catch (caught) {
        return { ids, error: brokerErrorOf(caught) };
      }
    },
    async preview(request, message) {
      try {
        const target = targetOf(request);
        const { partition } = placed(target, message);
        const via = partition === undefined ? 'any partition' : `partition ${partition}`;
        return [{ channel: channelOf(target.topic.name, partition), via }];
      } catch (caught) {
        throw brokerErrorOf(caught);
      }
    },
  };
}

/** The batches of the messages before the first one that is refused. */
function runsOf(
  target: Target,
  messages: readonly AdminMessage[],
  anyPartition: number,
): { readonly runs: readonly Run[]; readonly error?: BrokerError } {
  const bytesMax = Math.min(BATCH_BYTES_MAX, target.rules.batchBytesMax);
  const runs: Run[] = [];
  try {
    for (const message of messages) {
      const { record, bytes, partition = anyPartition } = placed(target, message);
      const last = runs.at(-1);
      if (last?.partition === partition && last.bytes + bytes <= bytesMax) {
        last.records.push(record);
        last.bytes += bytes;
      } else runs.push({ partition, records: [record], bytes });
    }
    return { runs };
  } catch (caught) {
    return { runs, error: brokerErrorOf(caught) };
  }
}

async function append(
  { client, senderId }: PublishRequest,
  { topic, rules }: Target,
  { partition, records }: Run,
  traces: Shared['traces'],
): Promise<{ readonly offset: number; readonly bytes: number }> {
  const body = buildBatch(records);
  const maxTime = Math.max(...records.map(({ timestamp }) => timestamp));
  if (rules.usesLogAppendTime) setLogAppendTime(body, maxTime);
  const batch: NewBatch = {
    channel: channelOf(topic.name, partition),
    kind: 'records',
    body,
    count: records.length,
    maxTime,
    producerId: NO_PRODUCER,
    producerEpoch: 0,
    firstSequence: 0,
    clientId: senderId,
  };
  const result = await client.broker.batches.append(batch);
  if (!('offset' in result))
    throw new BrokerError('internal', `A batch without a producer was refused: ${result.outcome}`);
  traces.produced(batch, result);
  return { offset: result.offset, bytes: body.length };
}

function placed(target: Target, message: AdminMessage): Placed {
  rejectGroups('Kafka topics', message);
  const { topic, rules } = target;
  const { body, saved, fields: own = {} } = message;
  const { metadata = saved?.properties['metadata'] } = message.properties;
  const {
    key: savedKey,
    'key-base64': savedBinaryKey,
    ...restored
  } = saved?.protocol === FORMAT ? saved.properties : {};
  const { partition: chosen, timestamp, tombstone } = { ...restored, ...own };
  // A key among the attributes comes before the one that the message had in its queue.
  const plain = fromPortable(
    { ...message, key: undefined, properties: { metadata } },
    timestampOf(timestamp, target),
  );
  const key =
    keyOf(own['key'], own['key-base64']) ??
    keyOf(savedKey, savedBinaryKey) ??
    plain.key ??
    message.key ??
    null;
  const value = tombstone === undefined ? plain.value : isTombstone(tombstone, body) ? null : body;
  const record = { ...plain, key, value };
  const bytes = admittedBytes(topic.name, rules, record);
  if (chosen !== undefined && !/^\d{1,9}$/.test(chosen))
    throw invalidArgument('The partition must be a whole number.');
  const named = own['partition'] === undefined ? (target.partition ?? chosen) : chosen;
  if (named === undefined)
    return { record, bytes, partition: key === null ? undefined : partitionOfKey(key, topic.partitions) };
  partitionLog(topic, Number(named));
  return { record, bytes, partition: Number(named) };
}

function keyOf(text: string | undefined, base64: string | undefined): Uint8Array | undefined {
  if (base64 === undefined) return text === undefined ? undefined : Buffer.from(text);
  if (text !== undefined) throw invalidArgument('Set either key or key-base64, not both.');
  const key = fromCanonicalBase64(base64);
  if (key === undefined) throw invalidArgument('key-base64 is not valid Base64.');
  return key;
}

function isTombstone(text: string, body: Uint8Array): boolean {
  if (text !== 'true' && text !== 'false') throw invalidArgument('tombstone must be true or false.');
  if (text === 'true' && body.length > 0)
    throw invalidArgument('A tombstone has no value, so the body must be empty.');
  return text === 'true';
}

function timestampOf(text: string | undefined, { rules, clock }: Target): number {
  if (text === undefined) return clock.now();
  if (rules.usesLogAppendTime)
    throw invalidArgument(
      'The topic sets timestamps itself, because its message.timestamp.type is LogAppendTime.',
    );
  const time = /^\d+$/.test(text) ? Number(text) : /^\d{4}-\d\d-\d\d/.test(text) ? Date.parse(text) : NaN;
  if (!(time >= 0 && time <= TIME_MAX))
    throw invalidArgument('The timestamp must be Unix milliseconds or an ISO 8601 time.');
  const { timestampMin = 0, timestampMax = TIME_MAX } = timestampRangeOf(rules, clock);
  if (time >= timestampMin && time <= timestampMax) return time;
  throw invalidArgument(
    `The timestamp is further from the present than the topic's message.timestamp.${time < timestampMin ? 'before' : 'after'}.max.ms allows.`,
  );
}
