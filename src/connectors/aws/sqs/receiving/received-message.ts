import type { Delivery } from '../../../../core/queue-types.ts';
import type { Pieces } from '../../../../transport/http1/pieces.ts';
import { groupOfChannel, queueArnOfChannel } from '../../shared/names.ts';
import { keyOfArn } from '../../shared/namespaces.ts';
import type { AwsConfig } from '../../config/config.ts';
import { attributesMd5, type MessageAttribute } from '../../wire/message-attributes.ts';
import { encodeReceiptHandle } from '../../wire/receipt-handle.ts';
import { isSelected, type AttributeSelection, type SystemSelection } from './attribute-selection.ts';
import type { Queue } from '../queues/queue-registry.ts';
import { deadLetterQueueOf } from '../redrive/redrive-policy.ts';
import { sequenceNumber } from '../messages/sequence-number.ts';
import { dedupIdOf, sqsViewOf, type SqsView } from '../messages/sqs-view.ts';

/** A message in a ReceiveMessage response. */
export class ReceivedMessage {
  readonly MessageId: string;
  readonly ReceiptHandle: string;
  readonly MD5OfBody: string;
  readonly Attributes: Readonly<Record<string, string>> | undefined;
  readonly MD5OfMessageAttributes: string | undefined;
  readonly MessageAttributes: Readonly<Record<string, AttributeValue>> | undefined;
  readonly #seen: SqsView;

  constructor(delivery: Delivery, view: ReceiveView) {
    const seen = sqsViewOf(delivery.message);
    const chosen = view.attributes === undefined ? undefined : chosenAttributes(seen, view.attributes);
    this.#seen = seen;
    this.MessageId = seen.messageId;
    this.ReceiptHandle = encodeReceiptHandle({
      channel: delivery.channel,
      sequence: delivery.sequence,
      attempt: delivery.attempt,
      // With a visibility timeout of 0, the receipt has expired from the start.
      leaseEndsAt: view.leaseMs === 0 ? 0 : (delivery.leaseEndsAt ?? 0),
      leaseSeconds: Math.ceil(view.leaseMs / 1000),
    });
    this.MD5OfBody = seen.bodyMd5;
    this.Attributes = view.system === undefined ? undefined : systemAttributes(delivery, seen, view);
    this.MD5OfMessageAttributes = chosen?.md5;
    this.MessageAttributes = chosen?.attributes;
  }

  get Body(): string {
    return this.#seen.body;
  }

  /** These two getters are not response fields. See `SqsView`. */
  get jsonBody(): Uint8Array {
    return this.#seen.jsonBody();
  }

  get hasPlainId(): boolean {
    return this.#seen.hasPlainId;
  }
}

interface AttributeValue {
  readonly DataType: string;
  readonly StringValue?: string;
  /** Base64. */
  readonly BinaryValue?: string;
}

export interface ReceiveView {
  readonly config: AwsConfig;
  readonly queue: Queue;
  /** The queue's channel, with aliases resolved. */
  readonly channel: string;
  readonly leaseMs: number;
  readonly system: SystemSelection;
  readonly attributes: AttributeSelection | undefined;
}

/** Writes a received message as JSON. Receipt handles and checksums never need escaping. */
export function writeReceivedMessage(out: Pieces, message: ReceivedMessage): void {
  const { Attributes: system, MessageAttributes: attributes } = message;
  out.ascii('{"MessageId":');
  if (message.hasPlainId) out.ascii(`"${message.MessageId}"`);
  else out.text(JSON.stringify(message.MessageId));
  out.ascii(`,"ReceiptHandle":"${message.ReceiptHandle}","MD5OfBody":"${message.MD5OfBody}","Body":"`);
  out.bytes(message.jsonBody);
  out.ascii('"');
  if (system !== undefined) out.text(`,"Attributes":${JSON.stringify(system)}`);
  if (attributes !== undefined) {
    const md5 = message.MD5OfMessageAttributes ?? '';
    out.text(`,"MD5OfMessageAttributes":"${md5}","MessageAttributes":${JSON.stringify(attributes)}`);
  }
  out.ascii('}');
}

function systemAttributes(
  delivery: Delivery,
  seen: SqsView,
  { config, queue, channel, system }: ReceiveView,
): Readonly<Record<string, string>> | undefined {
  const out: Record<string, string> = {};
  let count = 0;
  const put = (name: string, value: string | undefined): void => {
    if (value === undefined || system === undefined || !(system.all || system.names.has(name))) return;
    out[name] = value;
    count++;
  };
  put('SenderId', seen.senderId);
  // Another protocol's dead letter has no time of its send, and must not seem to have been received before that.
  put(
    'SentTimestamp',
    String(seen.sentAt ?? Math.min(delivery.enqueuedAt, delivery.firstReceivedAt || Infinity)),
  );
  // In a dead-letter queue, `attempt` includes the deliveries in the source queue.
  put(
    'ApproximateReceiveCount',
    String(delivery.reRoutedFrom === '' ? delivery.receiveCount : delivery.attempt),
  );
  put('ApproximateFirstReceiveTimestamp', String(delivery.firstReceivedAt));
  put('AWSTraceHeader', seen.traceHeader);
  put('MessageGroupId', seen.groupId ?? groupOfChannel(channel, delivery.channel));
  if (queue.fifo) {
    put('MessageDeduplicationId', dedupIdOf(seen, delivery));
    put('SequenceNumber', sequenceNumber(queue.record.createdAt, delivery.sequence));
  }
  if (delivery.reRoutedFrom !== '') {
    const arn = queueArnOfChannel(config, delivery.reRoutedFrom);
    // A message redriven from this queue's own dead-letter queue is no longer a dead letter.
    const back = arn !== undefined && keyOfArn(config, arn) === deadLetterQueueOf(queue);
    if (!back) put('DeadLetterQueueSourceArn', arn);
  }
  return count === 0 ? undefined : out;
}

function chosenAttributes(
  seen: SqsView,
  selection: AttributeSelection,
): { readonly md5: string; readonly attributes: Readonly<Record<string, AttributeValue>> } | undefined {
  if (seen.attributes === undefined) return undefined;
  const all = seen.attributes();
  const chosen = selection === 'all' ? all : all.filter((attribute) => isSelected(selection, attribute));
  if (chosen.length === 0) return undefined;
  const known = chosen.length === all.length ? seen.attributesMd5 : undefined;
  return {
    // The checksum covers the returned attributes, which may be fewer than were sent.
    md5: known ?? attributesMd5(chosen),
    attributes: Object.fromEntries(chosen.map((attribute) => [attribute.name, attributeValue(attribute)])),
  };
}

function attributeValue({ dataType, value }: MessageAttribute): AttributeValue {
  return typeof value === 'string'
    ? { DataType: dataType, StringValue: value }
    : { DataType: dataType, BinaryValue: Buffer.from(value).toString('base64') };
}
