import { invalidSnsParameter, SNS_ERRORS } from '../../errors.js';
import type { Call } from '../../operation.js';
import { AwsError } from '../../wire/error.js';
import { findEndpoint, isEnabled } from '../mobile-push/platform-registry.js';
import { readPublication, textFor } from '../publishing/publication.js';
import { reportPublished, reportTopicDrop } from '../publishing/publish-events.js';
import { isPhoneNumber } from '../sms/phone-numbers.js';
import { platformOfArn } from '../subscriptions/subscription.js';
import { capture, recipientProblem, requireCapturing } from './capture.js';
import type { Recipient } from './capture.js';

const MESSAGE_BYTES_MAX = 256 * 1024;
const SMS_CHARS_MAX = 1_600;

/** Publishes to a phone number and returns the message id. As on AWS, it succeeds for a number that has opted out. */
export function publishToPhone(call: Call, number: string): string {
  requireCapturing(call.services, 'PhoneNumber', 'SMS');
  if (!isPhoneNumber(number))
    throw invalidSnsParameter(`PhoneNumber Reason: ${number.slice(0, 100)} is not valid to publish to`);
  return publishTo(call, { protocol: 'sms', endpoint: number }, 'sms');
}

/** Publishes to a platform endpoint and returns the message id. */
export function publishToDevice(call: Call, arn: string): string {
  const endpoint = findEndpoint(call.services, arn);
  if (endpoint === undefined)
    throw invalidSnsParameter('TargetArn Reason: No endpoint found for the target arn specified');
  requireCapturing(call.services, 'TargetArn', 'mobile push');
  if (!isEnabled(endpoint)) throw new AwsError(SNS_ERRORS.endpointDisabled, 'Endpoint is disabled');
  return publishTo(call, { protocol: 'application', endpoint: arn }, platformOfArn(arn));
}

function publishTo(call: Call, recipient: Recipient, structureKey: string): string {
  const { services, input } = call;
  const target = { fifo: false, contentBasedDedup: false, messageBytesMax: MESSAGE_BYTES_MAX, structureKey };
  const publication = readPublication(call, target, input);
  const { messageId } = publication;
  const text = textFor(publication, structureKey);
  if (recipient.protocol === 'sms' && text.length > SMS_CHARS_MAX)
    throw invalidSnsParameter(`Message Reason: an SMS can have at most ${SMS_CHARS_MAX} characters`);
  if (services.events.isObserved) reportPublished(services, '', publication);
  const reason = recipientProblem(services, recipient);
  const isStructured = publication.structured !== undefined;
  if (reason === undefined) capture(services, { recipient, content: { ...publication, text }, isStructured });
  else reportTopicDrop(services, '', messageId, { dropReason: 'inactive-subscriber', reason });
  return messageId;
}
