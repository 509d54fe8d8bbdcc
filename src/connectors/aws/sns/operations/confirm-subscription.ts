import type { Change } from '../../../../core/registry/types.ts';
import { nothing } from '../../../kit/access/declarations.ts';
import { invalidSnsParameter, SNS_ERRORS } from '../../shared/errors.ts';
import { optionalText, type Input } from '../../shared/calls/input.ts';
import { deliveryChannel, topicArn } from '../../shared/names.ts';
import { keyOfArn } from '../../shared/namespaces.ts';
import { retriedOperation, type Call } from '../../shared/calls/operation.ts';
import type { AwsConfig } from '../../config/config.ts';
import { DELIVERY_QUEUE } from '../webhooks/delivery-queue.ts';
import { AwsError } from '../../wire/error.ts';
import { scalars } from '../../wire/shape.ts';
import type { SubscriptionRecord } from '../subscriptions/subscription.ts';
import { findToken, isTokenForm, type TokenRecord } from '../subscriptions/tokens.ts';
import { SUBSCRIPTION_KIND, type TopicContext } from '../topics/topic-registry.ts';

/**
 * ConfirmSubscription: anyone with the token may confirm, signed or not, and repeating it succeeds. The token
 * of a deleted subscription restores it.
 */
export const confirmSubscription = retriedOperation<TopicContext>({
  name: 'ConfirmSubscription',
  access: { needs: nothing('Only the endpoint has received the token.'), audit: 'effects' },
  input: scalars('TopicArn', 'Token', 'AuthenticateOnUnsubscribe'),
  output: scalars('SubscriptionArn'),
  allowsUnsigned: (input) => !wantsAuthentication(input),
  async run(call) {
    const { input, services } = call;
    const authenticate = wantsAuthentication(input);
    if (authenticate && !call.signed) {
      throw new AwsError(
        SNS_ERRORS.authorizationError,
        'AuthenticateOnUnsubscribe requires a signed request',
      );
    }
    const token = optionalText(input, 'Token') ?? '';
    const topic = topicKeyOf(services.config, optionalText(input, 'TopicArn') ?? '');
    const found = findToken(services.broker, token, services.clock.now());
    if (found === undefined) {
      if (isTokenForm(token)) throw invalidSnsParameter('Token');
      throw new AwsError(SNS_ERRORS.invalidParameter, 'Invalid token');
    }
    const key = found.subscription;
    if (key.slice(0, key.lastIndexOf(':')) !== topic) throw invalidSnsParameter('Topic');
    const changes = changesOf(call, found, authenticate);
    if (changes.length > 0) await services.broker.change(changes);
    else await services.placement.confirmed(key);
    return { SubscriptionArn: topicArn(services.config, key) };
  },
});

function changesOf(call: Call<TopicContext>, found: TokenRecord, authenticate: boolean): readonly Change[] {
  const { topics } = call.services;
  const key = found.subscription;
  const confirmed = (record: SubscriptionRecord): SubscriptionRecord => ({
    ...record,
    pendingToken: undefined,
    confirmedSigned: call.signed,
    ...(authenticate && { authenticateOnUnsubscribe: true }),
  });
  const subscription = topics.findSubscription(key);
  if (subscription !== undefined) {
    if (subscription.confirmed) return [];
    const value = confirmed(subscription.record);
    return [{ do: 'put', kind: SUBSCRIPTION_KIND, key, value, expected: subscription.version }];
  }
  if (found.ended === undefined || topics.find(found.ended.topic) === undefined) {
    throw invalidSnsParameter('Token');
  }
  return [
    { do: 'put', kind: SUBSCRIPTION_KIND, key, value: confirmed(found.ended), expected: 0 },
    { do: 'create-queue', channel: deliveryChannel(key), settings: DELIVERY_QUEUE, ifMissing: true },
  ];
}

function wantsAuthentication(input: Input): boolean {
  return optionalText(input, 'AuthenticateOnUnsubscribe')?.toLowerCase() === 'true';
}

/** The key of the topic that an ARN names. Throws InvalidParameter with this operation's own message. */
function topicKeyOf(config: AwsConfig, arn: string): string {
  const parts = arn.split(':');
  if (parts.length !== 6 || parts[2] !== 'sns') throw invalidSnsParameter('Topic');
  return keyOfArn(config, arn);
}
