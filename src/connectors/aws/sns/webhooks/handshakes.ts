import type { ChannelName } from '../../../../core/channel-name.ts';
import { BrokerError } from '../../../../core/errors.ts';
import type { Delivery } from '../../../../core/queue-types.ts';
import { ON_CONTROLLER } from '../../../../core/ports/placement.ts';
import { HANDSHAKE_CHANNEL, topicArn } from '../../shared/names.ts';
import { configFor } from '../../shared/namespaces.ts';
import { deliveryPolicy, type DeliveryPolicy } from '../subscriptions/delivery-policy.ts';
import { confirmationText, confirmationToSign, type Confirmation } from '../publishing/notification.ts';
import { certificateUrl, linkOrigin } from '../publishing/queue-copy.ts';
import type { SubscriptionRecord } from '../subscriptions/subscription.ts';
import { postHeaders } from './headers.ts';
import type { WebhookQueue, Post } from './webhook-sender.ts';
import type { PublishContext } from '../publishing/context.ts';
import type { AwsContext } from '../../shared/context.ts';
import type { TopicContext } from '../topics/topic-registry.ts';
import { endpointOrigin } from '../../../../transport/outgoing/post-events.ts';
import type { Target } from '../../../kit/delivery/target-failures.ts';
import { findToken, TOKEN_LIFE_MS } from '../subscriptions/tokens.ts';
import { topicResource } from '../../shared/access/requirements.ts';

/** A confirmation request that waits to be posted. It is stored as JSON in a message's body. */
interface Handshake extends Confirmation {
  readonly endpoint: string;
  /** Set only for an UnsubscribeConfirmation. */
  readonly subscriptionArn: string | undefined;
  readonly origin: string;
  readonly signatureVersion: '1' | '2';
  /** The delivery policies, as JSON text, that determine its retries. */
  readonly topicPolicy: string | undefined;
  readonly subscriptionPolicy: string | undefined;
}

/** Whether the queue of confirmations exists, and so may hold some from an earlier run. */
export function mayHaveHandshakes({ broker }: AwsContext): boolean {
  return broker.queueStats(HANDSHAKE_CHANNEL) !== undefined;
}

async function makeQueue(services: AwsContext): Promise<void> {
  if (mayHaveHandshakes(services)) return;
  await services.broker.change([
    { do: 'create-queue', channel: HANDSHAKE_CHANNEL, ifMissing: true, at: ON_CONTROLLER },
  ]);
}

/** The subject of a confirmation. `ended` is the key of a deleted subscription, which confirming restores. */
interface About {
  readonly token: string;
  readonly ended?: string | undefined;
}

/** Stores the confirmation of a subscription to be posted to its endpoint. */
export async function storeHandshake(
  services: PublishContext,
  record: SubscriptionRecord,
  about: About,
): Promise<void> {
  await services.signing.ready();
  const handshake = handshakeOf(services, record, about);
  const body = Buffer.from(JSON.stringify(handshake), 'utf8');
  await makeQueue(services);
  const [sent] = await services.broker.send([{ channel: HANDSHAKE_CHANNEL, body, id: handshake.messageId }], {
    form: 'send',
  });
  if (sent?.ok !== true)
    throw sent?.error ?? new BrokerError('internal', 'The broker returned no result for a sent message');
}

export function handshakeOf(
  services: TopicContext,
  record: SubscriptionRecord,
  { token, ended }: About,
): Handshake {
  const { clock, ids, topics } = services;
  const config = configFor(services.config, record);
  const arn = topicArn(config, record.topic);
  const subscriptionArn = ended === undefined ? undefined : topicArn(config, ended);
  const origin = linkOrigin(services, record);
  const topic = topics.find(record.topic)?.record.attributes;
  return {
    type: ended === undefined ? 'SubscriptionConfirmation' : 'UnsubscribeConfirmation',
    messageId: ids.uuid(),
    token,
    topicArn: arn,
    message:
      subscriptionArn === undefined
        ? `You have chosen to subscribe to the topic ${arn}.\nTo confirm the subscription, visit the SubscribeURL ` +
          'included in this message.'
        : `You have chosen to deactivate subscription ${subscriptionArn}.\nTo cancel this operation and restore the ` +
          'subscription, visit the SubscribeURL included in this message.',
    subscribeUrl: `${origin}/?Action=ConfirmSubscription&TopicArn=${arn}&Token=${token}`,
    timestamp: clock.now(),
    endpoint: record.endpoint,
    subscriptionArn,
    origin,
    signatureVersion: topic?.['SignatureVersion'] === '2' ? '2' : '1',
    topicPolicy: topic?.['DeliveryPolicy'],
    subscriptionPolicy: record.attributes['DeliveryPolicy'],
  };
}

/** The signed document of a confirmation. The signing key must exist. */
export function handshakeText(services: PublishContext, handshake: Handshake): string {
  const { signatureVersion, origin } = handshake;
  return confirmationText(handshake, {
    version: signatureVersion,
    signature: services.signing.sign(confirmationToSign(handshake), signatureVersion),
    certificateUrl: certificateUrl(services, origin),
  });
}

/** The queue of all confirmations. */
export class HandshakeQueue implements WebhookQueue {
  readonly #services: PublishContext;
  readonly name = 'confirmations';
  readonly channel: ChannelName = HANDSHAKE_CHANNEL;
  readonly holdsConfirmations = true;

  constructor(services: PublishContext) {
    this.#services = services;
  }

  /** A failure matters only while the subscription waits for this confirmation. */
  describeTarget(delivery: Delivery | undefined): Target {
    const { broker, clock, topics } = this.#services;
    const { endpoint = '', token = '' } = (delivery && read(delivery)) ?? {};
    const id = findToken(broker, token, clock.now())?.subscription ?? '';
    const topic = topics.findSubscription(id)?.record.topic;
    const channel = topic === undefined ? HANDSHAKE_CHANNEL : topicResource(topic);
    return {
      place: { kind: 'queue', channel, resource: { kind: 'sns-subscription', id } },
      name: endpointOrigin(endpoint),
      queue: HANDSHAKE_CHANNEL,
      key: token,
      isConfirmation: true,
      isCurrent: () => topics.findSubscription(id)?.record.pendingToken === token,
    };
  }

  prepare(): Promise<void> {
    return makeQueue(this.#services);
  }

  policy(delivery: Delivery): DeliveryPolicy {
    const handshake = read(delivery);
    const policy = deliveryPolicy(handshake?.topicPolicy, handshake?.subscriptionPolicy);
    // A throttle applies to one endpoint, but this sender serves all endpoints.
    return { ...policy, perSecondMax: undefined };
  }

  post(delivery: Delivery): Post | undefined {
    const handshake = read(delivery);
    if (handshake === undefined || !URL.canParse(handshake.endpoint)) return undefined;
    const { type, messageId } = handshake;
    return {
      url: new URL(handshake.endpoint),
      headers: postHeaders({
        type,
        messageId,
        topicArn: handshake.topicArn,
        subscriptionArn: handshake.subscriptionArn,
        contentType: undefined,
        raw: false,
      }),
      body: handshakeText(this.#services, handshake),
    };
  }

  /** A declared subscription asks only once, so its confirmation waits for as long as its token is valid. */
  waitsWhileBlocked(delivery: Delivery): boolean {
    return this.#services.clock.now() < delivery.enqueuedAt + TOKEN_LIFE_MS;
  }

  /** An undeliverable confirmation is dropped, and its subscription stays unconfirmed. */
  deadLetter(): undefined {
    return undefined;
  }
}

function read({ message }: Delivery): Handshake | undefined {
  const { body } = message;
  try {
    const text = Buffer.from(body.buffer, body.byteOffset, body.byteLength).toString('utf8');
    const value = JSON.parse(text) as Partial<Handshake> | null;
    return typeof value?.endpoint === 'string' && typeof value.token === 'string'
      ? (value as Handshake)
      : undefined;
  } catch {
    return undefined;
  }
}
