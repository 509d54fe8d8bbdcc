import { ownerFor } from '../../../kit/delivery/run-as-user.js';
import { SNS_ERRORS } from '../../shared/errors.js';
import { optionalText } from '../../shared/calls/input.js';
import { TO_CHANGE_SUBSCRIPTION } from '../access.js';
import { deadLetterArnOf, storedQueueKey } from '../subscriptions/subscription.js';
import { retriedOperation } from '../../shared/calls/operation.js';
import { AwsError } from '../../wire/error.js';
import { scalars } from '../../wire/shape.js';
import { subscriptionKeyOf } from '../arn.js';
import { checkFilterCount } from '../filters/filter-limits.js';
import { replayChanges } from '../archive/replay-progress.js';
import { withSubscriptionAttribute } from '../subscriptions/subscription-attributes.js';
import { SUBSCRIPTION_KIND, type TopicContext } from '../topics/topic-registry.js';
import { checkSubscriptionStrictly } from '../subscriptions/strict-checks.js';
import { checkReplayLimit } from '../archive/replays.js';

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
