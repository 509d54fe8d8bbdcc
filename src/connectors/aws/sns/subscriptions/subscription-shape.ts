import { shownUrl } from '../../../kit/resources/resources.ts';
import { shownArns, topicArn } from '../../shared/names.ts';
import { namespaceOf } from '../../shared/namespaces.ts';
import type { AwsConfig } from '../../config/config.ts';
import { memberList, scalar, scalars, structure } from '../../wire/shape.ts';
import type { Subscription } from './subscription.ts';

/** The response of ListSubscriptions and ListSubscriptionsByTopic. */
export const subscriptionList = structure({
  Subscriptions: memberList(scalars('SubscriptionArn', 'Owner', 'Protocol', 'Endpoint', 'TopicArn')),
  NextToken: scalar,
});

export function subscriptionItem(config: AwsConfig, { key, record, confirmed }: Subscription): object {
  return {
    // A pending subscription's ARN is hidden: permission to list it does not imply permission to confirm it.
    SubscriptionArn: confirmed ? topicArn(config, key) : 'PendingConfirmation',
    Owner: namespaceOf(config, key).accountId,
    Protocol: record.protocol,
    Endpoint: endpointFor(config, record),
    TopicArn: topicArn(config, record.topic),
  };
}

/** A subscription's endpoint as a caller sees it. */
export function endpointFor(config: AwsConfig, { protocol, endpoint }: Subscription['record']): string {
  return protocol === 'sqs' ? shownArns(config, endpoint) : shownUrl(endpoint);
}
