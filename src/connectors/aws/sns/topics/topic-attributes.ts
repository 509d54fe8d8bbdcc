import { invalidSnsParameter } from '../../shared/errors.ts';
import { FIFO_SUFFIX, shownAttributes, topicArn } from '../../shared/names.ts';
import { namespaceOf } from '../../shared/namespaces.ts';
import type { AwsConfig } from '../../config/config.ts';
import { archivedMs, readArchivePolicy } from '../archive/archive.ts';
import { AttributeError, withErrorPrefix } from '../attribute-error.ts';
import {
  effectiveTopicPolicy,
  readTopicDeliveryPolicy,
  withoutNulls,
} from '../subscriptions/delivery-policy.ts';
import { MESSAGE_BYTES } from './topic-limits.ts';
import type { TopicRecord } from './topic-registry.ts';
import { defaultTopicPolicy, readTopicPolicy } from './topic-policy.ts';

/** A topic's stored attributes: only those that were set, in normalized form. */
export type TopicAttributes = Readonly<Record<string, string>>;

const DISPLAY_NAME_CHARS_MAX = 100;
const TEXT_CHARS_MAX = 2_048;
const NAME = /^[A-Za-z0-9_-]+$/;
const NAME_CHARS_MAX = 256;

interface AttributeRule {
  /** Validates and normalizes a value. Throws AttributeError. */
  readonly read: (value: string) => string;
  readonly fifoOnly?: boolean;
  /** Only CreateTopic can set it. */
  readonly fixed?: boolean;
}

function invalidValue(value: string, why: string): AttributeError {
  return new AttributeError(`Invalid value [${value.slice(0, 100)}]. ${why}`);
}

function boolean(value: string): string {
  const lower = value.toLowerCase();
  if (lower === 'true' || lower === 'false') return lower;
  throw invalidValue(value, 'Must be true or false.');
}

function oneOf(...values: readonly string[]): AttributeRule['read'] {
  return (value) => {
    if (values.includes(value)) return value;
    throw invalidValue(value, `Must be one of ${values.join(', ')}.`);
  };
}

function shortText(value: string): string {
  if (value.length <= TEXT_CHARS_MAX) return value;
  throw invalidValue(value, `At most ${TEXT_CHARS_MAX} characters.`);
}

function wholeNumber(min: number, max: number): AttributeRule['read'] {
  return (value) => {
    if (/^\d+$/.test(value) && Number(value) >= min && Number(value) <= max) return String(Number(value));
    throw invalidValue(value, `Must be a whole number from ${min} to ${max}.`);
  };
}

function displayName(value: string): string {
  if (value.length <= DISPLAY_NAME_CHARS_MAX) return value;
  throw invalidValue(value, `At most ${DISPLAY_NAME_CHARS_MAX} characters.`);
}

/** Stored and returned, but without effect: Polymq has no IAM, KMS, X-Ray or CloudWatch. */
const FEEDBACK: readonly (readonly [string, AttributeRule])[] = [
  'HTTP',
  'Firehose',
  'Lambda',
  'Application',
  'SQS',
].flatMap((service): [string, AttributeRule][] => [
  [`${service}SuccessFeedbackRoleArn`, { read: shortText }],
  [`${service}FailureFeedbackRoleArn`, { read: shortText }],
  [`${service}SuccessFeedbackSampleRate`, { read: wholeNumber(0, 100) }],
]);

const RULES: ReadonlyMap<string, AttributeRule> = new Map<string, AttributeRule>([
  ['DisplayName', { read: displayName }],
  ['Policy', { read: readTopicPolicy }],
  ['DeliveryPolicy', { read: readTopicDeliveryPolicy }],
  ['MaximumMessageSize', { read: wholeNumber(MESSAGE_BYTES.min, MESSAGE_BYTES.max) }],
  ['KmsMasterKeyId', { read: shortText }],
  ['TracingConfig', { read: oneOf('PassThrough', 'Active') }],
  ['SignatureVersion', { read: oneOf('1', '2') }],
  ['FifoTopic', { read: boolean, fixed: true }],
  ['ContentBasedDeduplication', { read: boolean, fifoOnly: true }],
  ['FifoThroughputScope', { read: oneOf('Topic', 'MessageGroup'), fifoOnly: true }],
  ['ArchivePolicy', { read: readArchivePolicy, fifoOnly: true }],
  ...FEEDBACK,
]);

/** Checks that a name is valid and ends in `.fifo` exactly if the topic is FIFO. Throws InvalidParameter. */
export function checkTopicName(name: string, fifo: boolean): void {
  const stem = fifo && name.endsWith(FIFO_SUFFIX) ? name.slice(0, -FIFO_SUFFIX.length) : name;
  if (name.length <= NAME_CHARS_MAX && NAME.test(stem) && (stem !== name) === fifo) return;
  throw invalidSnsParameter('Topic Name');
}

/** Validates one attribute of SetTopicAttributes. `''` removes it. Throws InvalidParameter. */
export function readTopicAttribute(name: string, value: string, fifo: boolean): string {
  const rule = RULES.get(name);
  if (rule === undefined || rule.fixed === true) throw invalidSnsParameter('AttributeName');
  return value === '' ? '' : readChecked(name, value, { fifo, prefix: '' });
}

/** Checks the attributes of CreateTopic. Throws InvalidParameter. */
export function readTopicAttributes(given: ReadonlyMap<string, string>): TopicAttributes {
  const asked = given.get('FifoTopic');
  const fifo = asked?.toLowerCase() === 'true';
  const out: Record<string, string> = {};
  for (const [name, value] of given) {
    if (!RULES.has(name)) {
      throw invalidSnsParameter(`Attributes Reason: Unknown attribute ${name.slice(0, 100)}`);
    }
    const read =
      value === '' && name !== 'FifoTopic'
        ? ''
        : readChecked(name, value, { fifo, prefix: 'Attributes Reason: ' });
    // Empty values and `FifoTopic=false` are treated as unset.
    if (read !== '' && !(name === 'FifoTopic' && read === 'false')) out[name] = read;
  }
  return out;
}

function readChecked(
  name: string,
  value: string,
  { fifo, prefix }: { readonly fifo: boolean; readonly prefix: string },
): string {
  const rule = RULES.get(name);
  if (rule === undefined) throw invalidSnsParameter(`${prefix}AttributeName`);
  if (rule.fifoOnly === true && !fifo) {
    throw invalidSnsParameter(`${prefix}${name}: this attribute can only be set on FIFO topics`);
  }
  return withErrorPrefix(`${prefix}${name}: `, () => rule.read(value));
}

/** The attributes that GetTopicAttributes returns from the record, including defaults. */
export function topicAttributeAnswer(
  config: AwsConfig,
  { name, record }: { readonly name: string; readonly record: TopicRecord },
  now: number,
): Record<string, string> {
  const { attributes, archivedSince } = record;
  const deliveryPolicy = attributes['DeliveryPolicy'];
  const keptMs = archivedMs(attributes);
  const fifo = attributes['FifoTopic'] === 'true';
  return {
    TopicArn: topicArn(config, name),
    Owner: namespaceOf(config, name).accountId,
    DisplayName: '',
    Policy: defaultTopicPolicy(config, name),
    EffectiveDeliveryPolicy: effectiveTopicPolicy(attributes['DeliveryPolicy']),
    ...(fifo && { FifoTopic: 'true', ContentBasedDeduplication: 'false' }),
    ...shownAttributes(config, Object.entries(attributes)),
    ...(deliveryPolicy !== undefined && { DeliveryPolicy: withoutNulls(deliveryPolicy) }),
    ...(keptMs !== undefined && {
      BeginningArchiveTime: new Date(Math.max(archivedSince ?? 0, now - keptMs)).toISOString(),
    }),
  };
}
