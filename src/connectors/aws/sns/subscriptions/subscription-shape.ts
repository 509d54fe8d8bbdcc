import { topicArn } from '../../names.js';
import type { AwsConfig } from '../../config.js';
import { memberList, scalar, scalars, structure } from '../../wire/shape.js';
import type { Subscription } from './subscription.js';

/** The response of ListSubscriptions and ListSubscriptionsByTopic. */
export const subscriptionList = structure({
  Subscriptions: memberList(scalars('SubscriptionArn', 'Owner', 'Protocol', 'Endpoint', 'TopicArn')),
  NextToken: scalar,
});

export function subscriptionItem(config: AwsConfig, { key, record, confirmed }: Subscription): object {
  return {
    // A pending subscription's ARN is hidden: permission to list it does not imply permission to confirm it.
    SubscriptionArn: confirmed ? topicArn(config, key) : 'PendingConfirmation',
    Owner: config.accountId,
    Protocol: record.protocol,
    Endpoint: shownEndpoint(record.endpoint),
    TopicArn: topicArn(config, record.topic),
  };
}

/** An endpoint as it may be shown: a password in it is hidden. */
export function shownEndpoint(endpoint: string): string {
  return endpoint.replace(/^(https?:\/\/[^/?#@:]*):[^/?#]*@/, '$1:****@');
}
