import { tryParseBoundedObject } from '../../../../base/json-depth.ts';
import { queueKeyOfArn, queueNameOfArn } from '../../shared/names.ts';
import type { AwsConfig } from '../../config/config.ts';
import { LAMBDA } from '../../functions/function-arn.ts';
import { compileFilter, type FilterPolicy } from '../filters/filter-policy.ts';
import { isUnderWay, replaySpan, type Replay } from '../archive/replay-policy.ts';

/** A subscription's registry entry, keyed by `{topic}:{id}`. */
export interface SubscriptionRecord {
  readonly topic: string;
  readonly protocol: string;
  /** ARN of the queue, or the URL that deliveries are posted to. */
  readonly endpoint: string;
  /** Unix seconds. */
  readonly createdAt: number;
  readonly attributes: Readonly<Record<string, string>>;
  /** Set until the subscription is confirmed. */
  readonly pendingToken?: string | undefined;
  /** Whether the confirmation request was signed. Absent if there was none. */
  readonly confirmedSigned?: boolean | undefined;
  /** Only signed requests may unsubscribe. */
  readonly authenticateOnUnsubscribe?: boolean | undefined;
  /** The scheme, host and port that the subscriber connected to. Links in deliveries start with it. */
  readonly origin?: string | undefined;
  /** The access key that subscribed. Absent in subscriptions of older releases. */
  readonly subscriber?: string | undefined;
  /** See `RunAsUser.owner`. */
  readonly owner?: string | undefined;
  /** The secret in its UnsubscribeURL. Absent if it was created without access rules, or by an earlier release. */
  readonly linkToken?: string | undefined;
  /** The region that the subscriber signed for, which the ARNs in deliveries carry. Absent: the publisher's. */
  readonly region?: string;
  /** The keys of the queues that `endpoint` and the RedrivePolicy name. Absent: the queue is in the default namespace. */
  readonly queueKey?: string | undefined;
  readonly deadLetterKey?: string | undefined;
  /** The state of the replay that its ReplayPolicy started. */
  readonly replay?: Replay | undefined;
}

/** A subscription with the attributes that deliveries need already parsed. */
export interface Subscription {
  /** `{topic}:{id}`: the end of its ARN. */
  readonly key: string;
  readonly record: SubscriptionRecord;
  readonly version: number;
  readonly raw: boolean;
  /** Nothing is delivered before it is confirmed. */
  readonly confirmed: boolean;
  /** Whether it gets new messages. False during a replay, and after a replay with an EndingPoint. */
  readonly live: boolean;
  /** The subscribed queue. Undefined for other protocols. */
  readonly queueName: string | undefined;
  /** Its messages are kept for inspection and never sent: SMS, e-mail and mobile push. */
  readonly captured: boolean;
  /** The entry of a structured message that it gets: its protocol, or its platform for mobile push. */
  readonly structureKey: string;
  /** If undefined, the subscription gets every message. */
  readonly filter: FilterPolicy | undefined;
  /** The queue that gets what cannot be delivered. */
  readonly deadLetterQueue: string | undefined;
}

export function isWebhook(protocol: string): boolean {
  return protocol === 'http' || protocol === 'https';
}

export function isEmail(protocol: string): boolean {
  return protocol === 'email' || protocol === 'email-json';
}

export function isCaptured(protocol: string): boolean {
  return protocol === 'sms' || protocol === 'application' || isEmail(protocol);
}

/** The platform in a platform endpoint's ARN, such as `GCM`. */
export function platformOfArn(arn: string): string {
  return arn.split('/')[1] ?? '';
}

/** Whether a subscription's messages wait in a queue of its own, from which they are posted with retries. */
export function isPosted(protocol: string): boolean {
  return isWebhook(protocol) || protocol === LAMBDA;
}

/** Parses a subscription's record and compiles its filter. */
export function readSubscription(key: string, record: SubscriptionRecord, version: number): Subscription {
  const { attributes } = record;
  const policy = attributes['FilterPolicy'];
  return {
    key,
    record,
    version,
    raw: attributes['RawMessageDelivery'] === 'true',
    confirmed: record.pendingToken === undefined,
    live: isLive(record),
    queueName: isWebhook(record.protocol) ? undefined : (record.queueKey ?? queueNameOfArn(record.endpoint)),
    captured: isCaptured(record.protocol),
    structureKey: record.protocol === 'application' ? platformOfArn(record.endpoint) : record.protocol,
    filter:
      policy === undefined
        ? undefined
        : compileFilter(policy, attributes['FilterPolicyScope'] === 'MessageBody' ? 'body' : 'attributes'),
    deadLetterQueue: record.deadLetterKey ?? queueNameOfArn(deadLetterArnOf(attributes)),
  };
}

/** New messages start when the replay is done, or never if the replay has an EndingPoint. */
function isLive({ replay, attributes }: SubscriptionRecord): boolean {
  const policy = attributes['ReplayPolicy'];
  if (replay === undefined || policy === undefined || replay.status === 'Failed') return true;
  return !isUnderWay(replay) && replaySpan(policy).until === undefined;
}

/** The value of a record's `queueKey` or `deadLetterKey`. It is stored so that a later change of settings redirects nothing. */
export function storedQueueKey(config: AwsConfig, arn: string): string | undefined {
  const key = queueKeyOfArn(config, arn);
  return key === queueNameOfArn(arn) ? undefined : key;
}

/** The ARN in a subscription's RedrivePolicy; '' if there is none. */
export function deadLetterArnOf(attributes: SubscriptionRecord['attributes']): string {
  const policy = attributes['RedrivePolicy'];
  const arn = policy === undefined ? undefined : tryParseBoundedObject(policy)?.['deadLetterTargetArn'];
  return typeof arn === 'string' ? arn : '';
}
