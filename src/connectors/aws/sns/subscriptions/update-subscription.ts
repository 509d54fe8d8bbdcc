import { ownerFor } from '../../../kit/delivery/run-as-user.ts';
import type { Call } from '../../shared/calls/operation.ts';
import { SNS_ERRORS } from '../../shared/errors.ts';
import { AwsError } from '../../wire/error.ts';
import { replayChanges } from '../archive/replay-progress.ts';
import { checkReplayLimit } from '../archive/replays.ts';
import { subscriptionKeyOf } from '../arn.ts';
import { checkFilterCount } from '../filters/filter-limits.ts';
import { SUBSCRIPTION_KIND, type TopicContext } from '../topics/topic-registry.ts';
import { checkSubscriptionStrictly } from './strict-checks.ts';
import type { SubscriptionAttributes, SubscriptionPlace } from './subscription-attributes.ts';
import {
  deadLetterArnOf,
  storedQueueKey,
  type Subscription,
  type SubscriptionRecord,
} from './subscription.ts';

/** The subscription that `SubscriptionArn` names. Throws NotFound. */
export function namedSubscription(call: Call<TopicContext>): Subscription {
  const subscription = call.services.topics.findSubscription(subscriptionKeyOf(call));
  if (subscription === undefined) throw new AwsError(SNS_ERRORS.notFound, 'Subscription does not exist');
  return subscription;
}

export function placeOf({ topics, clock }: TopicContext, record: SubscriptionRecord): SubscriptionPlace {
  const topic = topics.find(record.topic);
  return {
    topicFifo: topic?.fifo === true,
    protocol: record.protocol,
    endpoint: record.endpoint,
    archived: topic?.archives === true,
    now: clock.now(),
  };
}

/** Stores a subscription's valid attributes by compare-and-set. `set` names those that the request has set or removed. */
export async function storeAttributes(
  call: Call<TopicContext>,
  { key, record, version, filter }: Subscription,
  attributes: SubscriptionAttributes,
  set: readonly string[],
): Promise<void> {
  const { broker, config, topics, ids } = call.services;
  checkSubscriptionStrictly(call, record.topic, attributes, record.attributes);
  if (filter === undefined && attributes['FilterPolicy'] !== undefined)
    checkFilterCount(topics, record.topic);
  const begins = set.includes('ReplayPolicy') && attributes['ReplayPolicy'] !== undefined;
  const ends = set.includes('ReplayPolicy') && !begins && record.replay !== undefined;
  if (begins && record.replay === undefined) checkReplayLimit(call.services);
  // Setting a policy restarts the replay, even if the policy is unchanged.
  const replay = begins ? ({ id: ids.uuid(), status: 'Pending' } as const) : record.replay;
  const deadLetterKey = set.includes('RedrivePolicy')
    ? storedQueueKey(config, deadLetterArnOf(attributes))
    : record.deadLetterKey;
  const owner = begins ? ownerFor(call.client) : record.owner;
  const changed = { ...record, owner, attributes, deadLetterKey, replay: ends ? undefined : replay };
  await broker.change([
    { do: 'put', kind: SUBSCRIPTION_KIND, key, value: changed, expected: version },
    ...(begins || ends ? replayChanges(key, begins) : []),
  ]);
}
