import { isJsonTooDeep } from '../../../../base/json-depth.ts';
import { tryParseJson } from '../../../../base/json.ts';
import type { QueueSettings } from '../../../../core/queue-types.ts';
import { invalidParameterValue, SQS_ERRORS } from '../../shared/errors.ts';
import { GROUP_SEPARATOR, queueChannel, queueNameOfArn } from '../../shared/names.ts';
import { prefixOfKey } from '../../../kit/access/namespaces.ts';
import { AwsError } from '../../wire/error.ts';
import { readRedriveAllowPolicy, readRedrivePolicy } from '../redrive/redrive-policy.ts';
import {
  type QUEUE_ATTRIBUTES,
  QUEUE_ATTRIBUTES_BY_NAME,
  type QueueAttribute,
  type QueueAttributeName,
} from '../../config/queue-attribute-table.ts';

/** How long a deduplication id is remembered. */
export const DEDUP_WINDOW_MS = 5 * 60 * 1000;
const POLICY_BYTES_MAX = 8_192;
const STATEMENTS_MAX = 20;

/** A queue's stored attributes: only those that were set, in normalized form. */
export type QueueAttributes = Readonly<Record<string, string>>;

type JsonAttributeName = {
  [Name in QueueAttributeName]: (typeof QUEUE_ATTRIBUTES)[Name]['type'] extends 'json' ? Name : never;
}[QueueAttributeName];

/** Each JSON attribute has a structure of its own. The type makes a missing reader a compile error. */
const JSON_READERS: Readonly<Record<JsonAttributeName, (value: string) => string | undefined>> = {
  Policy: readPolicy,
  RedrivePolicy: readRedrivePolicy,
  RedriveAllowPolicy: readRedriveAllowPolicy,
};

/** Returns the normalized value, or undefined if the value is invalid. `''` removes an attribute that has no default. */
function normalize(name: string, attribute: QueueAttribute, value: string): string | undefined {
  switch (attribute.type) {
    case 'number': {
      const number = /^\d{1,9}$/.test(value) ? Number(value) : NaN;
      return number >= attribute.min && number <= attribute.max ? String(number) : undefined;
    }
    case 'boolean': {
      const lower = value.toLowerCase();
      return lower === 'true' || lower === 'false' ? lower : undefined;
    }
    case 'choice':
      return attribute.choices.includes(value) ? value : undefined;
    case 'text':
      return value.length <= attribute.charsMax ? value : undefined;
    case 'json':
      return value === '' ? '' : JSON_READERS[name as JsonAttributeName](value);
  }
}

function readPolicy(value: string): string | undefined {
  if (Buffer.byteLength(value) > POLICY_BYTES_MAX) {
    throw new AwsError(
      SQS_ERRORS.invalidAttributeValue,
      'Invalid value for the parameter Policy. Reason: Submitted policy is over max allowed size.',
    );
  }
  if (isJsonTooDeep(value)) return undefined;
  const parsed = tryParseJson(value);
  if (typeof parsed !== 'object' || parsed === null) return undefined;
  if ('Statement' in parsed && Array.isArray(parsed.Statement)) checkStatements(parsed.Statement.length);
  return value;
}

/** Throws OverLimit if a policy has too many statements. */
export function checkStatements(count: number): void {
  if (count <= STATEMENTS_MAX) return;
  throw new AwsError(
    SQS_ERRORS.overLimit,
    `${count} Statements were found, maximum allowed is ${STATEMENTS_MAX}.`,
  );
}

/** Read-only attributes, computed from the queue's state. */
const COMPUTED: ReadonlySet<string> = new Set([
  'All',
  'ApproximateNumberOfMessages',
  'ApproximateNumberOfMessagesDelayed',
  'ApproximateNumberOfMessagesNotVisible',
  'CreatedTimestamp',
  'LastModifiedTimestamp',
  'QueueArn',
]);

export function isQueueAttributeName(name: string): boolean {
  return COMPUTED.has(name) || QUEUE_ATTRIBUTES_BY_NAME.has(name);
}

/**
 * Checks given attributes and puts them in normal form; an attribute to remove maps to ''. Throws InvalidAttributeName
 * and InvalidAttributeValue.
 */
export function checkAttributes(given: ReadonlyMap<string, string>, fifo: boolean): Map<string, string> {
  const out = new Map<string, string>();
  for (const [name, value] of given) {
    const attribute = QUEUE_ATTRIBUTES_BY_NAME.get(name);
    if (attribute === undefined || (attribute.fifoOnly === true && !fifo)) {
      const scoped = name === 'DeduplicationScope' || name === 'FifoThroughputLimit';
      const text = scoped
        ? `You can specify the ${name} only when FifoQueue is set to true.`
        : `Unknown Attribute ${name}.`;
      throw new AwsError(SQS_ERRORS.invalidAttributeName, text);
    }
    const normal = normalize(name, attribute, value);
    if (normal === undefined) {
      throw new AwsError(SQS_ERRORS.invalidAttributeValue, `Invalid value for the parameter ${name}.`);
    }
    out.set(name, normal);
  }
  if ((out.get('KmsMasterKeyId') ?? '') !== '' && out.get('SqsManagedSseEnabled') === 'true') {
    throw new AwsError(
      SQS_ERRORS.invalidAttributeName,
      'You can use one type of server-side encryption (SSE) at one time. You can either enable KMS SSE or SQS SSE.',
    );
  }
  return out;
}

/** Validates attribute changes and merges them into a queue's record. Throws like `checkAttributes`. */
export function mergeChecked<T>(
  queue: {
    readonly fifo: boolean;
    readonly record: { readonly attributes: QueueAttributes; readonly tags: T };
  },
  changes: ReadonlyMap<string, string>,
): { readonly attributes: QueueAttributes; readonly tags: T } {
  const { attributes, tags } = queue.record;
  return { attributes: mergeAttributes(attributes, checkAttributes(changes, queue.fifo)), tags };
}

/** Applies `changes` to the stored attributes. Throws InvalidAttributeValue for an invalid combination. */
export function mergeAttributes(
  current: QueueAttributes,
  changes: ReadonlyMap<string, string>,
): QueueAttributes {
  const out: Record<string, string> = { ...current };
  for (const [name, value] of changes) {
    if (value === '') Reflect.deleteProperty(out, name);
    else out[name] = value;
  }
  // KMS and SQS-managed encryption exclude each other: enabling one turns the other off.
  if ((changes.get('KmsMasterKeyId') ?? '') !== '') out['SqsManagedSseEnabled'] = 'false';
  if (changes.get('SqsManagedSseEnabled') === 'true') Reflect.deleteProperty(out, 'KmsMasterKeyId');
  if (out['FifoThroughputLimit'] === 'perMessageGroupId' && out['DeduplicationScope'] !== 'messageGroup') {
    throw new AwsError(
      SQS_ERRORS.invalidAttributeValue,
      'Invalid value for the parameter FifoThroughputLimit. Reason: The perMessageGroupId value is allowed only when the ' +
        'value for DeduplicationScope is messageGroup.',
    );
  }
  return out;
}

/** The value of a settable attribute, or its default. Undefined if it has neither. */
export function effectiveAttribute(
  attributes: QueueAttributes,
  name: string,
  fifo: boolean,
): string | undefined {
  const own = attributes[name];
  // The reuse period exists only with a KMS key.
  if (name === 'KmsDataKeyReusePeriodSeconds' && attributes['KmsMasterKeyId'] === undefined) return undefined;
  if (own !== undefined) return own;
  if (name === 'SqsManagedSseEnabled' && attributes['KmsMasterKeyId'] !== undefined) return 'false';
  const attribute = QUEUE_ATTRIBUTES_BY_NAME.get(name);
  if (attribute === undefined || !('default' in attribute)) return undefined;
  return fifo || attribute.fifoOnly !== true ? String(attribute.default) : undefined;
}

/** The values of all settable attributes, including defaults. */
export function effectiveAttributes(attributes: QueueAttributes, fifo: boolean): Map<string, string> {
  const out = new Map<string, string>();
  for (const name of QUEUE_ATTRIBUTES_BY_NAME.keys()) {
    const value = effectiveAttribute(attributes, name, fifo);
    if (value !== undefined) out.set(name, value);
  }
  return out;
}

export function numericAttribute(attributes: QueueAttributes, name: string, fifo: boolean): number {
  return Number(effectiveAttribute(attributes, name, fifo) ?? '0');
}

/** The settings of a queue's channel that follow from its attributes. `key` tells its namespace. */
export function settingsOf(attributes: QueueAttributes, fifo: boolean, key = ''): Partial<QueueSettings> {
  return {
    retentionMs: numericAttribute(attributes, 'MessageRetentionPeriod', fifo) * 1000,
    deadLetter: deadLetterOf(attributes, key),
    expiredLeaseTo: fifo ? 'origin' : 'tail',
    dedupWindowMs: fifo ? DEDUP_WINDOW_MS : 0,
    subChannelMarks: [GROUP_SEPARATOR],
    subChannels: fifo ? 'ordered' : 'fair',
    ...(fifo ? { orderedDelayMsMax: numericAttribute(attributes, 'DelaySeconds', fifo) * 1000 } : {}),
  };
}

/**
 * The settings to change on another protocol's channel when the SQS queue is an alias of it. Only attributes
 * that are set through SQS, or were set `before`, apply, so the channel otherwise behaves as it did.
 */
export function settingsBehindAlias(
  key: string,
  attributes: QueueAttributes,
  before: QueueAttributes = {},
): Partial<QueueSettings> {
  const { retentionMs, deadLetter } = settingsOf(attributes, false, key);
  const redrives = attributes['RedrivePolicy'] !== undefined || before['RedrivePolicy'] !== undefined;
  return {
    ...(attributes['MessageRetentionPeriod'] !== undefined && retentionMs !== undefined && { retentionMs }),
    ...(redrives && { deadLetter }),
  };
}

function deadLetterOf(attributes: QueueAttributes, key: string): QueueSettings['deadLetter'] {
  const text = attributes['RedrivePolicy'];
  if (text === undefined) return undefined;
  const { deadLetterTargetArn, maxReceiveCount } = JSON.parse(text) as RedrivePolicy;
  const name = queueNameOfArn(deadLetterTargetArn);
  if (name === undefined) throw invalidParameterValue('Invalid value for deadLetterTargetArn.');
  return {
    // The core dead-letters a FIFO message into the same message group of a FIFO target.
    target: { channel: queueChannel(prefixOfKey(key) + name) },
    maxReceiveCount,
    reasons: ['max-receives'],
    inOrder: true,
  };
}

/** The normal form of a RedrivePolicy. */
export interface RedrivePolicy {
  readonly deadLetterTargetArn: string;
  readonly maxReceiveCount: number;
}
