import type { RunAsUser } from '../../../kit/delivery/run-as-user.ts';
import type { Owned } from '../../shared/access/ownership.ts';
import { queueNeed, topicNeed, topicResource } from '../../shared/access/requirements.ts';
import { queueNameOfArn } from '../../shared/names.ts';
import type { SubscriptionRecord } from './subscription.ts';
import type { AwsContext } from '../../shared/context.ts';

/** Applies to posts and replays. A subscribed queue gets new messages whatever happens to the subscriber's rights (ADR-0078). */
export function subscriptionRunAs(record: SubscriptionRecord): RunAsUser {
  const needs = [topicNeed('read', record.topic), queueNeed('write', subscribedQueue(record))];
  return { owner: record.owner, needs: needs.filter((one) => one !== undefined) };
}

export function subscribedQueue({ protocol, queueKey, endpoint }: SubscriptionRecord): string | undefined {
  return protocol === 'sqs' ? (queueKey ?? queueNameOfArn(endpoint)) : undefined;
}

export function ownedSubscription(record: SubscriptionRecord): Owned {
  // Earlier releases stored only `subscriber`. With a token and no owner, that is the broker's own name for the configuration or a route.
  const owner = record.owner ?? (record.linkToken === undefined ? record.subscriber : undefined);
  return {
    owner,
    targets: [queueNeed('any', subscribedQueue(record))?.channel],
    parent: topicResource(record.topic),
  };
}

export function newLinkToken({ clients, ids }: AwsContext): string | undefined {
  return clients.hasRules ? ids.uuid() : undefined;
}
