import { timingSafeEqual } from 'node:crypto';
import type { Client } from '../../../core/access/gatekeeper.ts';
import type { Audit, Need, Right } from '../../kit/access/declarations.ts';
import { digestOf } from '../../kit/access/secrets.ts';
import { hasRight } from '../../kit/delivery/run-as-user.ts';
import { isolationNeeds, isOwner, nonOwnerNeeds } from '../shared/access/ownership.ts';
import {
  givenText,
  queueNeed,
  redriveTargetNeed,
  topicIn,
  topicNeed,
} from '../shared/access/requirements.ts';
import { queueKeyOfArn } from '../shared/names.ts';
import { keyOf } from '../shared/namespaces.ts';
import type { Call, OperationAccess } from '../shared/calls/operation.ts';
import { subscriptionKeyOf } from './arn.ts';
import { findEndpoint } from './mobile-push/platform-registry.ts';
import { ownedSubscription, subscribedQueue } from './subscriptions/owner.ts';
import type { SubscriptionRecord } from './subscriptions/subscription.ts';
import type { TopicContext } from './topics/topic-registry.ts';
import type { Input } from '../shared/calls/input.ts';

/** For an operation that uses the topic in one parameter. */
export function onTopic(right: Right, audit: Audit, parameter = 'TopicArn'): OperationAccess {
  return { needs: (call) => [topicNeed(right, topicIn(call, parameter))], audit };
}

/** SMS and mobile push belong to no topic, and are `sns.` in access rules. */
export function onAccount(right: Right, audit: Audit): OperationAccess {
  return { needs: () => [topicNeed(right, '')], audit };
}

/** A sender of push notifications keeps its own list of devices. */
export function onPlatformEndpoint(audit: Audit): OperationAccess {
  return {
    needs({ services, input }, client) {
      const owner = findEndpoint(services, givenText(input, 'EndpointArn'))?.value.owner;
      const isForeign = client.isIsolated && owner !== undefined && !isOwner(client, owner);
      return [topicNeed('write', ''), isForeign && topicNeed('manage', '')];
    },
    audit,
  };
}

export const TO_CREATE_TOPIC = {
  needs: ({ services, input }) => [topicNeed('any', keyOf(services.config, givenText(input, 'Name')))],
  each: { newTopic: (key: string) => [topicNeed('manage', key)] },
  audit: 'effects',
} satisfies OperationAccess;

/** The operation refuses a request that has both parameters. */
export const TO_PUBLISH: OperationAccess = {
  needs: (call) => [topicNeed('write', topicIn(call, 'TopicArn') || topicIn(call, 'TargetArn'))],
  audit: 'none',
};

/** The subscriber must be allowed to write where the topic's messages go, because publishers are not checked for that. */
export const TO_SUBSCRIBE: OperationAccess = {
  needs(call, client) {
    const { input, services } = call;
    const isDevice = ['sms', 'application'].includes(givenText(input, 'Protocol'));
    return [
      topicNeed('read', topicIn(call, 'TopicArn')),
      queueNeed('write', queueKeyOfArn(services.config, givenText(input, 'Endpoint'))),
      redriveTargetNeed(services.config, givenText(input['Attributes'], 'RedrivePolicy')),
      isDevice && client.isIsolated && topicNeed('write', ''),
    ];
  },
  audit: 'effects',
};

function namedSubscription(call: Call<TopicContext>): SubscriptionRecord | undefined {
  return call.services.topics.findSubscription(subscriptionKeyOf(call))?.record;
}

export const TO_DESCRIBE_SUBSCRIPTION: OperationAccess<TopicContext> = {
  needs(call, client) {
    const record = namedSubscription(call);
    return [
      topicNeed('any', topicIn(call, 'SubscriptionArn')),
      ...isolationNeeds(client, record && ownedSubscription(record), 'any'),
    ];
  },
  audit: 'none',
};

/** With isolation, a queue's subscription belongs to those who may write to the queue now. */
function changeNeeds(client: Client, record: SubscriptionRecord): readonly Need[] {
  const owned = ownedSubscription(record);
  const followsQueue = client.isIsolated && subscribedQueue(record) !== undefined;
  return nonOwnerNeeds(client, followsQueue ? { ...owned, owner: undefined } : owned, 'write');
}

/** What a client needs to change the subscription, whichever attribute it sets. */
export function subscriptionChangeNeeds(
  record: SubscriptionRecord,
  client: Client,
): readonly (Need | undefined)[] {
  return [topicNeed('read', record.topic), ...changeNeeds(client, record)];
}

/** For a request that sets attributes of a subscription. `valueOf` returns '' for one that it does not set. */
function toSetAttributes(valueOf: (input: Input, name: string) => string): OperationAccess<TopicContext> {
  return {
    needs(call, client) {
      const record = namedSubscription(call);
      return [
        topicNeed('read', topicIn(call, 'SubscriptionArn')),
        ...(record === undefined ? [] : changeNeeds(client, record)),
        redriveTargetNeed(call.services.config, valueOf(call.input, 'RedrivePolicy')),
        // A replay sends the archive to the subscribed queue again.
        valueOf(call.input, 'ReplayPolicy') !== '' && queueNeed('write', record && subscribedQueue(record)),
      ];
    },
    audit: 'effects',
  };
}

export const TO_CHANGE_SUBSCRIPTION = toSetAttributes((input, name) =>
  givenText(input, 'AttributeName') === name ? givenText(input, 'AttributeValue') : '',
);

export const TO_REPLACE_SUBSCRIPTION = toSetAttributes((input, name) => givenText(input['Attributes'], name));

/** Whether a request is the link in the subscription's notifications. Others can list its ARN, so the link has a token. */
export function isUnsubscribeLink(
  { input, signed, client }: Call,
  { linkToken }: SubscriptionRecord,
): boolean {
  if (linkToken === undefined) return !signed && !client.isIsolated;
  return timingSafeEqual(digestOf('sha256', givenText(input, 'Token')), digestOf('sha256', linkToken));
}

export const TO_UNSUBSCRIBE: OperationAccess<TopicContext> = {
  needs(call, client) {
    const record = namedSubscription(call);
    if (record === undefined) return [];
    const read = topicNeed('read', record.topic);
    if (record.authenticateOnUnsubscribe === true)
      return [read, ...(client.isIsolated ? changeNeeds(client, record) : [])];
    if (isUnsubscribeLink(call, record)) return [];
    const isInCharge =
      isOwner(client, ownedSubscription(record).owner) || hasRight(client, topicNeed('manage', record.topic));
    return [!isInCharge && read, ...changeNeeds(client, record)];
  },
  audit: 'effects',
};
