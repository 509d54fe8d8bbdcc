import { isIdentified } from '../../../../core/access/authority.ts';
import type { Change } from '../../../../core/registry/types.ts';
import { SNS_ERRORS } from '../../shared/errors.ts';
import { topicResource } from '../../shared/access/requirements.ts';
import { deliveryChannel } from '../../shared/names.ts';
import { isFromAwsClient } from '../../shared/lenience.ts';
import { retriedOperation, type Call } from '../../shared/calls/operation.ts';
import { AwsError } from '../../wire/error.ts';
import { scalars } from '../../wire/shape.ts';
import { isUnsubscribeLink, TO_UNSUBSCRIBE } from '../access.ts';
import { subscriptionKeyOf } from '../arn.ts';
import { replayChanges } from '../archive/replay-progress.ts';
import { isPosted, isWebhook } from '../subscriptions/subscription.ts';
import { newToken, tokenChange } from '../subscriptions/tokens.ts';
import { SUBSCRIPTION_KIND } from '../topics/topic-registry.ts';
import { SNS_POINTS } from '../strict-points.ts';
import type { SnsContext } from '../context.ts';

/**
 * Unsubscribe: may be unsigned, like the link in a notification, unless AuthenticateOnUnsubscribe is set. An
 * HTTP(S) endpoint is sent a token that restores the subscription. An unknown subscription is ignored.
 */
export const unsubscribe = retriedOperation<SnsContext>({
  name: 'Unsubscribe',
  access: TO_UNSUBSCRIBE,
  input: scalars('SubscriptionArn', 'Token'),
  output: undefined,
  allowsUnsigned: () => true,
  async run(call) {
    const key = subscriptionKeyOf(call);
    const { authentication, broker, topics, clock, ids, webhooks } = call.services;
    const subscription = topics.findSubscription(key);
    if (subscription === undefined) return;
    const { record, confirmed, version } = subscription;
    // A policy's rule for every client also covers `anonymous`, who has not logged in.
    if (
      !call.signed &&
      authentication.required &&
      isIdentified(call.client) &&
      !isUnsubscribeLink(call, record)
    )
      throw new AwsError(
        SNS_ERRORS.authorizationError,
        'Unsubscribe requires a signed request, or the UnsubscribeURL of a notification',
      );
    if (record.authenticateOnUnsubscribe === true && !call.signed) {
      throw new AwsError(
        SNS_ERRORS.authorizationError,
        'Unsubscribe requires a signed request: the subscription was confirmed with AuthenticateOnUnsubscribe',
      );
    }
    const changes: Change[] = [{ do: 'remove', kind: SUBSCRIPTION_KIND, key, expected: version }];
    if (record.replay !== undefined) changes.push(...replayChanges(key, false));
    if (isPosted(record.protocol)) changes.push({ do: 'delete-queue', channel: deliveryChannel(key) });
    if (!isWebhook(record.protocol) || !confirmed || isSilent(call, record.topic)) {
      await broker.change(changes);
      return;
    }
    const token = newToken(ids);
    changes.push(tokenChange(token, { subscription: key, createdAt: clock.now(), ended: record }));
    await broker.change(changes);
    await webhooks.askToConfirm(record, { token, ended: key });
  },
});

function isSilent(call: Call, topic: string): boolean {
  if (!call.signed || !isFromAwsClient(call)) return false;
  const problem = `AWS sends no UnsubscribeConfirmation when its owner ends a subscription to '${topic}'.`;
  return call.services.strict.applies(
    SNS_POINTS['sns-unsubscribe-confirmation'],
    topicResource(topic),
    problem,
  );
}
