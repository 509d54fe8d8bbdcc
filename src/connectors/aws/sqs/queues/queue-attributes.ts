import { isJsonTooDeep } from '../../../../base/json-depth.js';
import { tryParseJson } from '../../../../base/json.js';
import type { QueueSettings } from '../../../../core/queue-types.js';
import { invalidParameterValue, SQS_ERRORS } from '../../errors.js';
import { GROUP_MARK, queueChannel, queueNameOfArn } from '../../names.js';
import { prefixOfKey } from '../../../kit/access/namespaces.js';
import { AwsError } from '../../wire/error.js';
import { readRedriveAllowPolicy, readRedrivePolicy } from '../redrive/redrive-policy.js';

/** How long a deduplication id is remembered. */
const DEDUP_WINDOW_MS = 5 * 60 * 1000;
const POLICY_BYTES_MAX = 8_192;
const STATEMENTS_MAX = 20;

/** A queue's stored attributes: only those that were set, in normalized form. */
export type QueueAttributes = Readonly<Record<string, string>>;

interface AttributeRule {
  /** Returns the normalized value, or undefined if the value is invalid. */
  readonly normalise: (value: string) => string | undefined;
  /** The default for each queue type. Without one, an unset attribute is not reported. */
  readonly standard?: string;
  readonly fifo?: string;
  /** `''` removes the attribute. */
  readonly clearable?: boolean;
  readonly fifoOnly?: boolean;
}

function integer(low: number, high: number): (value: string) => string | undefined {
  return (value) => {
    if (!/^\d{1,9}$/.test(value)) return undefined;
    const number = Number(value);
    return number >= low && number <= high ? String(number) : undefined;
  };
}

function boolean(value: string): string | undefined {
  const lower = value.toLowerCase();
  return lower === 'true' || lower === 'false' ? lower : undefined;
}

function oneOf(...values: readonly string[]): (value: string) => string | undefined {
  return (value) => (values.includes(value) ? value : undefined);
}

function policy(value: string): string | undefined {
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

function shortText(value: string): string | undefined {
  return value.length <= 2_048 ? value : undefined;
}

/** Every attribute a client may set. */
const RULES: ReadonlyMap<string, AttributeRule> = new Map<string, AttributeRule>([
  ['DelaySeconds', { normalise: integer(0, 900), standard: '0', fifo: '0' }],
  ['MaximumMessageSize', { normalise: integer(1_024, 1_048_576), standard: '1048576', fifo: '1048576' }],
  ['MessageRetentionPeriod', { normalise: integer(60, 1_209_600), standard: '345600', fifo: '345600' }],
  ['ReceiveMessageWaitTimeSeconds', { normalise: integer(0, 20), standard: '0', fifo: '0' }],
  ['VisibilityTimeout', { normalise: integer(0, 43_200), standard: '30', fifo: '30' }],
  ['SqsManagedSseEnabled', { normalise: boolean, standard: 'true', fifo: 'true' }],
  ['KmsMasterKeyId', { normalise: shortText, clearable: true }],
  ['KmsDataKeyReusePeriodSeconds', { normalise: integer(60, 86_400) }],
  ['Policy', { normalise: policy, clearable: true }],
  ['RedrivePolicy', { normalise: readRedrivePolicy, clearable: true }],
  ['RedriveAllowPolicy', { normalise: readRedriveAllowPolicy, clearable: true }],
  ['FifoQueue', { normalise: boolean, fifo: 'true', fifoOnly: true }],
  ['ContentBasedDeduplication', { normalise: boolean, fifo: 'false', fifoOnly: true }],
  ['DeduplicationScope', { normalise: oneOf('queue', 'messageGroup'), fifo: 'queue', fifoOnly: true }],
  [
    'FifoThroughputLimit',
    { normalise: oneOf('perQueue', 'perMessageGroupId'), fifo: 'perQueue', fifoOnly: true },
  ],
]);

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
  return COMPUTED.has(name) || RULES.has(name);
}

/**
 * Checks given attributes and puts them in normal form; an attribute to remove maps to ''. Throws InvalidAttributeName
 * and InvalidAttributeValue.
 */
export function checkAttributes(given: ReadonlyMap<string, string>, fifo: boolean): Map<string, string> {
  const out = new Map<string, string>();
  for (const [name, value] of given) {
    const rule = RULES.get(name);
    if (rule === undefined || (rule.fifoOnly === true && !fifo)) {
      const scoped = name === 'DeduplicationScope' || name === 'FifoThroughputLimit';
      const text = scoped
        ? `You can specify the ${name} only when FifoQueue is set to true.`
        : `Unknown Attribute ${name}.`;
      throw new AwsError(SQS_ERRORS.invalidAttributeName, text);
    }
    if (value === '' && rule.clearable === true) {
      out.set(name, '');
      continue;
    }
    const normal = rule.normalise(value);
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
  if (name === 'KmsDataKeyReusePeriodSeconds') {
    // The reuse period exists only with a KMS key.
    return attributes['KmsMasterKeyId'] === undefined ? undefined : (own ?? '300');
  }
  if (own !== undefined) return own;
  if (name === 'SqsManagedSseEnabled' && attributes['KmsMasterKeyId'] !== undefined) return 'false';
  const rule = RULES.get(name);
  return fifo ? rule?.fifo : rule?.standard;
}

/** The values of all settable attributes, including defaults. */
export function effectiveAttributes(attributes: QueueAttributes, fifo: boolean): Map<string, string> {
  const out = new Map<string, string>();
  for (const name of RULES.keys()) {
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
    subChannelMarks: [GROUP_MARK],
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
