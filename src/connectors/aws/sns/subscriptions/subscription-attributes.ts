import { tryParseBoundedObject } from '../../../../base/json-depth.ts';
import { invalidSnsParameter } from '../../shared/errors.ts';
import { FIFO_SUFFIX, queueNameOfArn } from '../../shared/names.ts';
import { LAMBDA } from '../../functions/function-arn.ts';
import { AttributeError, withErrorPrefix } from '../attribute-error.ts';
import { readSubscriptionDeliveryPolicy } from './delivery-policy.ts';
import { checkFilterPolicy } from '../filters/filter-policy-check.ts';
import { readReplayPolicy } from '../archive/replay-policy.ts';
import { isCaptured, isPosted } from './subscription.ts';

/** A subscription's stored attributes: only those that were set, in normalized form. */
export type SubscriptionAttributes = Readonly<Record<string, string>>;

/** The attributes AWS knows for subscriptions. */
const KNOWN: ReadonlySet<string> = new Set([
  'RawMessageDelivery',
  'FilterPolicy',
  'FilterPolicyScope',
  'RedrivePolicy',
  'DeliveryPolicy',
  'SubscriptionRoleArn',
  'ReplayPolicy',
]);

/** The facts about a subscription that validating its attributes depends on. */
export interface SubscriptionPlace {
  readonly topicFifo: boolean;
  readonly protocol: string;
  readonly endpoint: string;
  /** Whether the topic has an archive. */
  readonly archived: boolean;
  /** Unix ms. */
  readonly now: number;
}

/** Checks the attributes of Subscribe together. Throws InvalidParameter. */
export function readSubscriptionAttributes(
  given: ReadonlyMap<string, string>,
  place: SubscriptionPlace,
): SubscriptionAttributes {
  let attributes: SubscriptionAttributes = {};
  // Set FilterPolicyScope first, because it decides which filter policies are valid.
  const order = [...given].sort(
    ([a], [b]) => Number(b === 'FilterPolicyScope') - Number(a === 'FilterPolicyScope'),
  );
  for (const [name, value] of order) {
    attributes = withSubscriptionAttribute(attributes, { name, value, prefix: 'Attributes Reason: ' }, place);
  }
  return attributes;
}

/** Validates and sets one attribute. `prefix` starts the error message. Throws InvalidParameter. */
export function withSubscriptionAttribute(
  attributes: SubscriptionAttributes,
  { name, value, prefix }: { readonly name: string; readonly value: string; readonly prefix: string },
  place: SubscriptionPlace,
): SubscriptionAttributes {
  if (!KNOWN.has(name)) throw invalidSnsParameter(`${prefix}AttributeName`);
  const read = withErrorPrefix(prefix, () => readAttribute(name, value, attributes, place));
  const others = Object.fromEntries(Object.entries(attributes).filter(([key]) => key !== name));
  return read === '' ? others : { ...others, [name]: read };
}

/** Validates and normalizes one value. `''` removes the attribute. Throws AttributeError. */
function readAttribute(
  name: string,
  value: string,
  attributes: SubscriptionAttributes,
  place: SubscriptionPlace,
): string {
  switch (name) {
    case 'RawMessageDelivery':
      if ((place.protocol === LAMBDA || isCaptured(place.protocol)) && readRaw(value) === 'true')
        throw new AttributeError(
          `Delivery protocol [${place.protocol}] does not support raw message delivery.`,
        );
      return readRaw(value);
    case 'FilterPolicy':
      return checkFilterPolicy(value, scopeOf(attributes['FilterPolicyScope']));
    case 'FilterPolicyScope':
      return readScope(value, attributes['FilterPolicy']);
    case 'RedrivePolicy':
      return readRedrive(value, place);
    case 'DeliveryPolicy':
      if (value === '') return '';
      if (!isPosted(place.protocol)) {
        throw new AttributeError(`DeliveryPolicy: not supported for protocol ${place.protocol}`);
      }
      return withName('DeliveryPolicy', () => readSubscriptionDeliveryPolicy(value));
    case 'ReplayPolicy':
      return withName('ReplayPolicy', () => readReplayPolicy(value, place));
    default:
      if (value === '') return '';
      throw new AttributeError(`${name} is not supported by Polymq`);
  }
}

function withName(name: string, read: () => string): string {
  try {
    return read();
  } catch (error) {
    if (error instanceof AttributeError) throw new AttributeError(`${name}: ${error.message}`);
    throw error;
  }
}

function readRaw(value: string): string {
  const lower = value.toLowerCase();
  if (lower === 'true' || lower === 'false') return lower;
  throw new AttributeError(
    `RawMessageDelivery: Invalid value [${value.slice(0, 100)}]. Must be true or false.`,
  );
}

function scopeOf(value: string | undefined): 'attributes' | 'body' {
  return value === 'MessageBody' ? 'body' : 'attributes';
}

function readScope(value: string, policy: string | undefined): string {
  if (value !== 'MessageAttributes' && value !== 'MessageBody') {
    throw new AttributeError(
      `FilterPolicyScope: Invalid value [${value.slice(0, 100)}]. Please use either MessageBody or MessageAttributes`,
    );
  }
  if (policy !== undefined) checkFilterPolicy(policy, scopeOf(value));
  return value;
}

function readRedrive(value: string, { topicFifo, endpoint }: SubscriptionPlace): string {
  if (value === '') return '';
  const policy = tryParseBoundedObject(value);
  if (policy === undefined) throw new AttributeError('RedrivePolicy: failed to parse JSON.');
  if (Object.keys(policy).length === 0) return '';
  const unknown = Object.keys(policy).find((key) => key !== 'deadLetterTargetArn');
  if (unknown !== undefined) {
    throw new AttributeError(`RedrivePolicy: invalid JSON. Attribute ${unknown.slice(0, 100)} is unknown.`);
  }
  const arn = policy['deadLetterTargetArn'];
  const queue = typeof arn === 'string' ? queueNameOfArn(arn) : undefined;
  if (queue === undefined) throw new AttributeError('RedrivePolicy: deadLetterTargetArn is an invalid arn');
  const fifo = queue.endsWith(FIFO_SUFFIX);
  if (topicFifo && endpoint.endsWith(FIFO_SUFFIX) && !fifo) {
    throw new AttributeError(
      'RedrivePolicy: must use a FIFO queue as DLQ for a FIFO Subscription to a FIFO Topic.',
    );
  }
  if (!topicFifo && fifo) {
    throw new AttributeError(
      'RedrivePolicy: a FIFO queue cannot be the DLQ of a subscription to a standard topic.',
    );
  }
  return JSON.stringify({ deadLetterTargetArn: arn });
}
