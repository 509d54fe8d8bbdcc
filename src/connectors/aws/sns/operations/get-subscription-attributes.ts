import { SNS_ERRORS } from '../../shared/errors.ts';
import { shownAttributes, topicArn } from '../../shared/names.ts';
import { namespaceOf } from '../../shared/namespaces.ts';
import { operation } from '../../shared/calls/operation.ts';
import { AwsError } from '../../wire/error.ts';
import { entryMap, scalar, structure } from '../../wire/shape.ts';
import { TO_DESCRIBE_SUBSCRIPTION } from '../access.ts';
import { subscriptionKeyOf } from '../arn.ts';
import { effectiveSubscriptionPolicy } from '../subscriptions/delivery-policy.ts';
import { isWebhook } from '../subscriptions/subscription.ts';
import { endpointFor } from '../subscriptions/subscription-shape.ts';
import type { TopicContext } from '../topics/topic-registry.ts';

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
