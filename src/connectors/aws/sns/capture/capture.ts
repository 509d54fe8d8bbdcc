import { topicResource } from '../../shared/access/requirements.ts';
import { invalidSnsParameter, SNS_ERRORS } from '../../shared/errors.ts';
import { attributeTexts } from '../../messages/event-views.ts';
import { topicArn } from '../../shared/names.ts';
import { configFor, keyOf, namespaceOf } from '../../shared/namespaces.ts';
import { handshakeOf, handshakeText } from '../webhooks/handshakes.ts';
import type { MessageAttribute } from '../../wire/message-attributes.ts';
import { pushProblem, findEndpoint } from '../mobile-push/platform-registry.ts';
import type { Content } from '../publishing/publication.ts';
import { deliveredBytes, signatureFor } from '../publishing/queue-copy.ts';
import { isOptedOut, isPhoneNumber, withoutSeparators } from '../sms/phone-numbers.ts';
import type { Subscription, SubscriptionRecord } from '../subscriptions/subscription.ts';
import type { PublishContext } from '../publishing/context.ts';
import type { AwsContext } from '../../shared/context.ts';
import { AwsError } from '../../wire/error.ts';

/** A phone number, an e-mail address or a platform endpoint's ARN. */
export type Recipient = Pick<SubscriptionRecord, 'protocol' | 'endpoint'>;

/** A message on its way to a recipient. */
interface Outgoing {
  readonly recipient: Recipient;
  readonly content: Pick<Content, 'messageId' | 'subject' | 'text' | 'attributes'>;
  /** Whether the message was published with a text for each protocol. */
  readonly isStructured: boolean;
  /** Absent if the message was published directly to the recipient. */
  readonly subscription?: Pick<Subscription, 'key' | 'record'>;
}

/** A topic's message for one subscription. */
export interface CapturedCopy {
  readonly subscription: Subscription;
  readonly content: Content;
  readonly isStructured: boolean;
}

/** Throws InvalidParameter unless deliveries are captured, because Polymq sends none of them. */
export function requireCapturing({ config, relaxed }: AwsContext, parameter: string, feature: string): void {
  if (!config.captureDeliveries)
    throw invalidSnsParameter(`${parameter} Reason: Polymq does not support ${feature}`);
  relaxed.warn(
    'CONNECTORS_AWS_CAPTURE_DELIVERIES',
    true,
    `A client uses ${feature}, which Polymq only captures.`,
  );
}

/** Why a recipient gets no messages now. Undefined if it gets them. */
export function recipientProblem(
  services: AwsContext,
  { protocol, endpoint }: Recipient,
): string | undefined {
  if (!services.config.captureDeliveries) return 'CONNECTORS_AWS_CAPTURE_DELIVERIES is off';
  if (protocol === 'application') return pushProblem(services, endpoint);
  return protocol === 'sms' && isOptedOut(services, endpoint) ? 'the phone number has opted out' : undefined;
}

/** Keeps a message in place of sending it. */
export function capture(services: PublishContext, outgoing: Outgoing): void {
  const { captures, clock, events } = services;
  const { recipient, content, subscription } = outgoing;
  const { protocol, endpoint } = recipient;
  const { messageId, subject, text, attributes } = content;
  const resource = topicResource(subscription?.record.topic ?? '');
  const config = configFor(services.config, subscription?.record ?? {});
  const { region, accountId } = namespaceOf(config, subscription?.key ?? keyOf(config, ''));
  const at = clock.now();
  captures.add({
    protocol,
    endpoint,
    resource,
    messageId,
    capturedAt: at,
    subject,
    body: text,
    region,
    accountId,
    topicArn: subscription && topicArn(config, subscription.record.topic),
    subscriptionArn: subscription && topicArn(config, subscription.key),
    messageStructure: outgoing.isStructured ? 'json' : undefined,
    attributes: Object.fromEntries(attributes.map((attribute) => [attribute.name, valueOf(attribute)])),
  });
  if (!events.isObserved) return;
  events.emit({
    event: 'delivered',
    at,
    resource,
    messageId,
    consumer: endpoint,
    attempt: 1,
    reason: `captured, not sent (${protocol})`,
    content: () => ({
      body: Buffer.from(text),
      attributes: attributeTexts(attributes),
    }),
  });
}

/** Captures a topic's message for a subscription. For `email-json`, the signing key must exist. */
export function captureCopy(services: PublishContext, copy: CapturedCopy): void {
  const { subscription, content } = copy;
  const text =
    subscription.record.protocol === 'email-json'
      ? deliveredBytes(
          services,
          subscription,
          content,
          signatureFor(services, subscription, content),
        ).toString()
      : content.text;
  capture(services, { ...copy, recipient: subscription.record, content: { ...content, text } });
}

/** Captures the e-mail that asks its recipient to confirm a subscription. The signing key must exist. */
export function captureConfirmation(
  services: PublishContext,
  subscription: Pick<Subscription, 'key' | 'record'>,
  token: string,
): void {
  const { record } = subscription;
  const handshake = handshakeOf(services, record, { token });
  const text =
    record.protocol === 'email-json'
      ? handshakeText(services, handshake)
      : `To confirm your subscription to the topic ${handshake.topicArn}, open this link:\n${handshake.subscribeUrl}`;
  const subject = 'AWS Notification - Subscription Confirmation';
  const content = { messageId: handshake.messageId, subject, text, attributes: [] };
  capture(services, { recipient: record, content, isStructured: false, subscription });
}

function valueOf({ dataType: DataType, value }: MessageAttribute): object {
  return typeof value === 'string'
    ? { DataType, StringValue: value }
    : { DataType, BinaryValue: Buffer.from(value).toString('base64') };
}

const EMAIL_ADDRESS = /^[^\s@]{1,64}@[^\s@]{1,255}$/;

/** Checks the endpoint of an SMS, e-mail or mobile push subscription. Throws InvalidParameter. */
export function checkRecipient(services: AwsContext, { protocol, endpoint }: Recipient): void {
  const shown = endpoint.slice(0, 500);
  if (protocol === 'sms') {
    if (!isPhoneNumber(withoutSeparators(endpoint)))
      throw new AwsError(SNS_ERRORS.invalidParameter, `Invalid SMS endpoint: ${shown}`);
  } else if (protocol === 'application') {
    if (findEndpoint(services, endpoint) === undefined)
      throw invalidSnsParameter(`Endpoint Reason: Endpoint does not exist for endpoint ${shown}`);
  } else if (!EMAIL_ADDRESS.test(endpoint)) throw invalidSnsParameter('Email address');
}
