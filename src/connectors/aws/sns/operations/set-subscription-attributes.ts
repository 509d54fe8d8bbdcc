import { ownerFor } from '../../../kit/delivery/run-as-user.ts';
import { SNS_ERRORS } from '../../shared/errors.ts';
import { optionalText } from '../../shared/calls/input.ts';
import { TO_CHANGE_SUBSCRIPTION } from '../access.ts';
import { deadLetterArnOf, storedQueueKey } from '../subscriptions/subscription.ts';
import { retriedOperation } from '../../shared/calls/operation.ts';
import { AwsError } from '../../wire/error.ts';
import { scalars } from '../../wire/shape.ts';
import { subscriptionKeyOf } from '../arn.ts';
import { checkFilterCount } from '../filters/filter-limits.ts';
import { replayChanges } from '../archive/replay-progress.ts';
import { withSubscriptionAttribute } from '../subscriptions/subscription-attributes.ts';
import { SUBSCRIPTION_KIND, type TopicContext } from '../topics/topic-registry.ts';
import { checkSubscriptionStrictly } from '../subscriptions/strict-checks.ts';
import { checkReplayLimit } from '../archive/replays.ts';

/** SetSubscriptionAttributes: sets one attribute per call. An empty value removes it. */
export const setSubscriptionAttributes = retriedOperation<TopicContext>({
  name: 'SetSubscriptionAttributes',
  access: TO_CHANGE_SUBSCRIPTION,
  input: scalars('SubscriptionArn', 'AttributeName', 'AttributeValue'),
  output: undefined,
  async run(call) {
    const { broker, config, topics, clock, ids } = call.services;
    const name = optionalText(call.input, 'AttributeName') ?? '';
    const value = optionalText(call.input, 'AttributeValue') ?? '';
    const subscription = topics.findSubscription(subscriptionKeyOf(call));
    if (subscription === undefined) throw new AwsError(SNS_ERRORS.notFound, 'Subscription does not exist');
    const { key, record, version, filter } = subscription;
    const { topic, protocol, endpoint } = record;
    const attributes = withSubscriptionAttribute(
      record.attributes,
      { name, value, prefix: '' },
      {
        topicFifo: topics.find(topic)?.fifo === true,
        protocol,
        endpoint,
        archived: topics.find(topic)?.archives === true,
        now: clock.now(),
      },
    );
    checkSubscriptionStrictly(call, topic, attributes, record.attributes);
    if (filter === undefined && attributes['FilterPolicy'] !== undefined) checkFilterCount(topics, topic);
    const begins = name === 'ReplayPolicy' && attributes[name] !== undefined;
    const ends = name === 'ReplayPolicy' && !begins && record.replay !== undefined;
    if (begins && record.replay === undefined) checkReplayLimit(call.services);
    // Setting a policy restarts the replay, even if the policy is unchanged.
    const replay = begins ? ({ id: ids.uuid(), status: 'Pending' } as const) : record.replay;
    const deadLetterKey =
      name === 'RedrivePolicy' ? storedQueueKey(config, deadLetterArnOf(attributes)) : record.deadLetterKey;
    const owner = begins ? ownerFor(call.client) : record.owner;
    const changed = { ...record, owner, attributes, deadLetterKey, replay: ends ? undefined : replay };
    await broker.change([
      { do: 'put', kind: SUBSCRIPTION_KIND, key, value: changed, expected: version },
      ...(begins || ends ? replayChanges(key, begins) : []),
    ]);
  },
});
