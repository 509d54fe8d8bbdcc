import { optionalText } from '../../shared/calls/input.ts';
import { TO_CHANGE_SUBSCRIPTION } from '../access.ts';
import { retriedOperation } from '../../shared/calls/operation.ts';
import { scalars } from '../../wire/shape.ts';
import { withSubscriptionAttribute } from '../subscriptions/subscription-attributes.ts';
import { namedSubscription, placeOf, storeAttributes } from '../subscriptions/update-subscription.ts';
import type { TopicContext } from '../topics/topic-registry.ts';

/** SetSubscriptionAttributes: sets one attribute per call. An empty value removes it. */
export const setSubscriptionAttributes = retriedOperation<TopicContext>({
  name: 'SetSubscriptionAttributes',
  access: TO_CHANGE_SUBSCRIPTION,
  input: scalars('SubscriptionArn', 'AttributeName', 'AttributeValue'),
  output: undefined,
  async run(call) {
    const name = optionalText(call.input, 'AttributeName') ?? '';
    const value = optionalText(call.input, 'AttributeValue') ?? '';
    const subscription = namedSubscription(call);
    const attributes = withSubscriptionAttribute(
      subscription.record.attributes,
      { name, value, prefix: '' },
      placeOf(call.services, subscription.record),
    );
    await storeAttributes(call, subscription, attributes, [name]);
  },
});
