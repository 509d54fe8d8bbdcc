import { SNS_ERRORS } from '../../shared/errors.js';
import { shownAttributes, topicArn } from '../../shared/names.js';
import { namespaceOf } from '../../shared/namespaces.js';
import { operation } from '../../shared/calls/operation.js';
import { AwsError } from '../../wire/error.js';
import { entryMap, scalar, structure } from '../../wire/shape.js';
import { TO_DESCRIBE_SUBSCRIPTION } from '../access.js';
import { subscriptionKeyOf } from '../arn.js';
import { effectiveSubscriptionPolicy } from '../subscriptions/delivery-policy.js';
import { isWebhook } from '../subscriptions/subscription.js';
import { endpointFor } from '../subscriptions/subscription-shape.js';
import type { TopicContext } from '../topics/topic-registry.js';

export const getSubscriptionAttributes = operation<TopicContext>({
  name: 'GetSubscriptionAttributes',
  access: TO_DESCRIBE_SUBSCRIPTION,
  input: structure({ SubscriptionArn: scalar }),
  output: structure({ Attributes: entryMap() }),
  run(call) {
    const { config, topics } = call.services;
    const subscription = topics.findSubscription(subscriptionKeyOf(call));
    if (subscription === undefined) throw new AwsError(SNS_ERRORS.notFound, 'Subscription does not exist');
    const { key, record, raw, confirmed } = subscription;
    const { FilterPolicyScope, ...others } = shownAttributes(config, Object.entries(record.attributes));
    const { accountId } = namespaceOf(config, key);
    const filtered = others['FilterPolicy'] !== undefined;
    const principal = record.subscriber === undefined ? 'root' : `user/${record.subscriber}`;
    const ofTopic = topics.find(record.topic)?.record.attributes['DeliveryPolicy'];
    return {
      Attributes: {
        SubscriptionArn: topicArn(config, key),
        TopicArn: topicArn(config, record.topic),
        Owner: accountId,
        Protocol: record.protocol,
        Endpoint: endpointFor(config, record),
        ConfirmationWasAuthenticated: String(
          confirmed && (record.confirmedSigned ?? !isWebhook(record.protocol)),
        ),
        PendingConfirmation: String(!confirmed),
        SubscriptionPrincipal: `arn:aws:iam::${accountId}:${principal}`,
        ...(isWebhook(record.protocol) && {
          EffectiveDeliveryPolicy: effectiveSubscriptionPolicy(ofTopic, others['DeliveryPolicy']),
        }),
        ...others,
        ...(record.replay !== undefined && { ReplayStatus: record.replay.status }),
        RawMessageDelivery: String(raw),
        // The scope is reported only with a filter policy.
        ...(filtered && { FilterPolicyScope: FilterPolicyScope ?? 'MessageAttributes' }),
      },
    };
  },
});
