/** The properties of the scope `sys`. */
import type { CorrelationField } from './rule.ts';
import { convertLike } from './sql/convert.ts';
import { EvaluationError, toText, type Present, type Temporal, type Value } from './sql/values.ts';
import { msOfTicks, ticksOfMs, TIME_MAX, TIME_MIN } from './ticks.ts';

type TextField = CorrelationField | 'partitionKey';

/** The system properties that an action can set. Times are milliseconds since the Unix epoch. */
export interface SettableFields extends Partial<Record<TextField, string | undefined>> {
  timeToLiveMs?: number | undefined;
  scheduledAt?: number | undefined;
}

export interface SystemFields extends Readonly<SettableFields> {
  readonly enqueuedAt: number;
  readonly sizeBytes: number;
  readonly sequenceNumber?: number | undefined;
  readonly viaPartitionKey?: string | undefined;
  readonly deadLetterSource?: string | undefined;
}

interface SystemProperty {
  readonly name: string;
  readonly read: (fields: SystemFields) => Value;
  readonly write?: (value: Present) => SettableFields;
}

const ID_CHARS_MAX = 128;
const ID_FIELDS: readonly TextField[] = ['messageId', 'sessionId', 'replyToSessionId', 'partitionKey'];
const FOREVER: Temporal = { type: 'TimeSpan', value: 2n ** 63n - 1n };
const UNSET_TIME: Temporal = { type: 'DateTime', value: TIME_MIN };

const long = (value: number): Value => ({ type: 'long', value: BigInt(value) });
const time = (ms: number | undefined): Value =>
  ms === undefined ? UNSET_TIME : { type: 'DateTime', value: ticksOfMs(ms) };
const msLike = (value: Present, like: Temporal): number =>
  msOfTicks((convertLike(value, like) as Temporal).value);

function timeToLive({ timeToLiveMs }: SystemFields): Temporal {
  if (timeToLiveMs === undefined || timeToLiveMs >= msOfTicks(FOREVER.value)) return FOREVER;
  return { type: 'TimeSpan', value: ticksOfMs(timeToLiveMs) };
}

function text(field: TextField): SystemProperty {
  const name = field.charAt(0).toUpperCase() + field.slice(1);
  return {
    name,
    read: (fields) => fields[field] ?? null,
    write(value) {
      const written = toText(value);
      if (ID_FIELDS.includes(field) && written.length > ID_CHARS_MAX)
        throw new EvaluationError(`sys.${name} cannot be longer than ${ID_CHARS_MAX} characters.`);
      return { [field]: written };
    },
  };
}

const ALL: readonly SystemProperty[] = [
  ...([...ID_FIELDS, 'correlationId', 'to', 'replyTo', 'label', 'contentType'] as const).map(text),
  {
    name: 'TimeToLive',
    read: timeToLive,
    write(value) {
      const timeToLiveMs = msLike(value, FOREVER);
      if (timeToLiveMs <= 0) throw new EvaluationError('sys.TimeToLive must be positive.');
      return { timeToLiveMs };
    },
  },
  {
    name: 'ScheduledEnqueueTimeUtc',
    read: (fields) => time(fields.scheduledAt),
    write: (value) => ({ scheduledAt: msLike(value, UNSET_TIME) }),
  },
  { name: 'EnqueuedTimeUtc', read: (fields) => time(fields.enqueuedAt) },
  {
    name: 'ExpiresAtUtc',
    read(fields) {
      const ticks = ticksOfMs(fields.enqueuedAt) + timeToLive(fields).value;
      return { type: 'DateTime', value: ticks > TIME_MAX ? TIME_MAX : ticks };
    },
  },
  { name: 'Size', read: (fields) => long(fields.sizeBytes) },
  { name: 'SequenceNumber', read: (fields) => long(fields.sequenceNumber ?? 0) },
  { name: 'EnqueuedSequenceNumber', read: (fields) => long(fields.sequenceNumber ?? 0) },
  { name: 'ViaPartitionKey', read: (fields) => fields.viaPartitionKey ?? null },
  { name: 'DeadLetterSource', read: (fields) => fields.deadLetterSource ?? null },
  // Rules run before the first delivery, so the remaining properties are the same for every message.
  { name: 'DeliveryCount', read: () => ({ type: 'int', value: 1n }) },
  { name: 'LockToken', read: () => ({ type: 'Guid', value: '00000000-0000-0000-0000-000000000000' }) },
  { name: 'LockedUntilUtc', read: () => UNSET_TIME },
  { name: 'State', read: () => ({ type: 'MessageState', value: 'Active' }) },
  { name: 'ForcePersistence', read: () => false },
];

/** By name in lower case. */
export const SYSTEM_PROPERTIES: ReadonlyMap<string, SystemProperty> = new Map(
  ALL.map((property) => [property.name.toLowerCase(), property]),
);
