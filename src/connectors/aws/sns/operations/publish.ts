import { invalidSnsParameter, SNS_ERRORS } from '../../shared/errors.ts';
import { optionalText } from '../../shared/calls/input.ts';
import { operation, type Call } from '../../shared/calls/operation.ts';
import { scalar, scalars, structure } from '../../wire/shape.ts';
import { TO_PUBLISH } from '../access.ts';
import { topicOf } from '../arn.ts';
import { deliver, partialFaultOf, publishWithFaults } from '../publishing/fan-out.ts';
import { publicationFields, readPublication, textFor } from '../publishing/publication.ts';
import type { PublishContext } from '../publishing/context.ts';
import { AwsError } from '../../wire/error.ts';
import { findEndpoint, isEnabled } from '../mobile-push/platform-registry.ts';
import { reportPublished, reportTopicDrop } from '../publishing/publish-events.ts';
import { isPhoneNumber } from '../sms/phone-numbers.ts';
import { platformOfArn } from '../subscriptions/subscription.ts';
import { capture, recipientProblem, requireCapturing, type Recipient } from '../capture/capture.ts';

/** Publish: stores all copies, which share one MessageId, before responding. Needs no subscribers. */
export const publish = operation<PublishContext>({
  name: 'Publish',
  access: TO_PUBLISH,
  input: structure({ TopicArn: scalar, TargetArn: scalar, PhoneNumber: scalar, ...publicationFields }),
  output: scalars('MessageId', 'SequenceNumber'),
  async run(call) {
    const { input } = call;
    const targets = ['TopicArn', 'TargetArn', 'PhoneNumber'].filter(
      (name) => optionalText(input, name) !== undefined,
    );
    const [target] = targets;
    if (target === undefined || targets.length > 1) {
      throw invalidSnsParameter(
        'TopicArn or TargetArn Reason: specify exactly one of TopicArn, TargetArn and PhoneNumber',
      );
    }
    const address = optionalText(input, target) ?? '';
    if (target === 'PhoneNumber') return { MessageId: publishToPhone(call, address) };
    if (target === 'TargetArn' && address.includes(':endpoint/'))
      return { MessageId: publishToDevice(call, address) };
    const topic = topicOf(call, input, target);
    const publications = [readPublication(call, topic, input)] as const;
    const fault = partialFaultOf(call, topic, publications[0]);
    if (fault !== undefined) throw fault;
    const [published] = await publishWithFaults(call, { topic, publications }, () =>
      deliver(call, topic, publications),
    );
    return published;
  },
});

const MESSAGE_BYTES_MAX = 256 * 1024;
const SMS_CHARS_MAX = 1_600;

/** Publishes to a phone number and returns the message id. As on AWS, it succeeds for a number that has opted out. */
function publishToPhone(call: Call<PublishContext>, number: string): string {
  requireCapturing(call.services, 'PhoneNumber', 'SMS');
  if (!isPhoneNumber(number))
    throw invalidSnsParameter(`PhoneNumber Reason: ${number.slice(0, 100)} is not valid to publish to`);
  return publishTo(call, { protocol: 'sms', endpoint: number }, 'sms');
}

/** Publishes to a platform endpoint and returns the message id. */
function publishToDevice(call: Call<PublishContext>, arn: string): string {
  const endpoint = findEndpoint(call.services, arn);
  if (endpoint === undefined)
    throw invalidSnsParameter('TargetArn Reason: No endpoint found for the target arn specified');
  requireCapturing(call.services, 'TargetArn', 'mobile push');
  if (!isEnabled(endpoint)) throw new AwsError(SNS_ERRORS.endpointDisabled, 'Endpoint is disabled');
  return publishTo(call, { protocol: 'application', endpoint: arn }, platformOfArn(arn));
}

function publishTo(call: Call<PublishContext>, recipient: Recipient, structureKey: string): string {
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
