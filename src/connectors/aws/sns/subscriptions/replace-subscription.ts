import { isDeepStrictEqual } from 'node:util';
import { keepsOwner } from '../../shared/calls/conforming.ts';
import { textMapOf } from '../../shared/calls/input.ts';
import { retriedOperation } from '../../shared/calls/operation.ts';
import { TO_REPLACE_SUBSCRIPTION } from '../access.ts';
import { setSubscriptionAttributes } from '../operations/set-subscription-attributes.ts';
import type { TopicContext } from '../topics/topic-registry.ts';
import { readSubscriptionAttributes } from './subscription-attributes.ts';
import { namedSubscription, placeOf, storeAttributes } from './update-subscription.ts';

/** Gives a subscription exactly these `Attributes` in one change, so that no message meets half of them. SNS has no such operation. */
export const replaceSubscription = retriedOperation<TopicContext>({
  ...setSubscriptionAttributes,
  access: TO_REPLACE_SUBSCRIPTION,
  async run(call) {
    const subscription = namedSubscription(call);
    const { record } = subscription;
    const attributes = readSubscriptionAttributes(
      textMapOf(call.input, 'Attributes'),
      placeOf(call.services, record),
    );
    const owner = keepsOwner(call, record.owner) ? record.owner : undefined;
    if (owner === record.owner && isDeepStrictEqual(attributes, record.attributes)) return;
    const set = ['RedrivePolicy', 'ReplayPolicy'].filter((one) => attributes[one] !== record.attributes[one]);
    await storeAttributes(call, { ...subscription, record: { ...record, owner } }, attributes, set);
  },
});
