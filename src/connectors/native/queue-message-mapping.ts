import type { ProtobufWriter } from '../../base/protobuf/writer.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { MessageView, MINTED_ID_CHARS } from '../../core/message-codec.ts';
import type { MessagePolicy, OutgoingMessage, StoredMessage, Tags } from '../../core/message.ts';
import type { Delivery, PeekedMessage, SendOutcome } from '../../core/queue-types.ts';
import { nativeText } from './errors.ts';
import { NATIVE_LIMITS } from './limits.ts';
import { DeliveredQueueMessage } from './wire/delivered-queue-message.ts';
import type {
  OutgoingQueueMessage,
  QueueMessage,
  QueueMessagePolicy,
  SendQueueMessageResult,
} from './wire/messages.ts';

const NS_PER_MS = 1_000_000n;

let lastMs = 0;
let lastNs = 0n;

/**
 * Converts Unix ms to Unix ns. 0, which means none, stays 0. The last value is cached, because the
 * messages of a batch mostly have the same time.
 */
export function nanoseconds(ms: number): bigint {
  if (ms === 0) return 0n;
  if (ms !== lastMs) {
    lastMs = ms;
    lastNs = BigInt(ms) * NS_PER_MS;
  }
  return lastNs;
}

/** Maps a validated message (see rules.ts) to the core's form. */
export function outgoingQueueMessage(message: QueueMessage): OutgoingMessage {
  return {
    channel: message.channel as ChannelName,
    body: message.body,
    id: message.messageId === '' ? undefined : message.messageId,
    clientId: message.clientId,
    metadata: message.metadata === '' ? undefined : message.metadata,
    tags: message.tags.size === 0 ? undefined : message.tags,
    policy: message.policy === undefined ? undefined : messagePolicy(message.policy),
  };
}

/**
 * With a dead-letter queue, a receive count of 0 means KubeMQ's maximum of 1024. Without one, it
 * means that the queue's own limit applies, because dropping the message after 1024 deliveries
 * would lose it for no reason.
 */
function messagePolicy(policy: QueueMessagePolicy): MessagePolicy {
  const { delaySeconds, expirationSeconds, maxReceiveCount, maxReceiveQueue } = policy;
  return {
    ...(delaySeconds > 0 ? { delayMs: delaySeconds * 1000 } : undefined),
    ...(expirationSeconds > 0 ? { expirationMs: expirationSeconds * 1000 } : undefined),
    ...(maxReceiveCount > 0 ? { maxReceiveCount } : undefined),
    ...(maxReceiveQueue === ''
      ? undefined
      : {
          maxReceiveQueue: maxReceiveQueue as ChannelName,
          maxReceiveCount: maxReceiveCount > 0 ? maxReceiveCount : NATIVE_LIMITS.receiveCountMax,
        }),
  };
}

export function sendResult(message: QueueMessage, outcome: SendOutcome): SendQueueMessageResult {
  if (!outcome.ok) return sendFailure(message, nativeText(outcome.error));
  return {
    messageId: outcome.id,
    sentAt: nanoseconds(outcome.enqueuedAt),
    expirationAt: nanoseconds(outcome.expiresAt),
    delayedTo: nanoseconds(outcome.delayedTo),
    refChannel: message.channel,
  };
}

export function sendFailure(message: QueueMessage, text: string): SendQueueMessageResult {
  return { messageId: message.messageId, isError: true, error: text, refChannel: message.channel };
}

/** What both a delivery and a peeked message have. */
type Seen = Pick<
  Delivery & PeekedMessage,
  | 'message'
  | 'sequence'
  | 'enqueuedAt'
  | 'receiveCount'
  | 'expiresAt'
  | 'delayedTo'
  | 'reRoutedFrom'
  | 'maxReceiveCount'
>;

/**
 * Maps a message for delivery, under the channel name that the reader used. Another protocol's
 * message shows its neutral view.
 */
export function deliveredQueueMessage(seen: Seen, channel: string): OutgoingQueueMessage {
  return new BrokerMessage(seen, channel);
}

export function deliveredQueueMessages<T extends Seen>(
  all: readonly T[],
  channelOf: (seen: T) => string,
): OutgoingQueueMessage[] {
  return all.map((seen) => new BrokerMessage(seen, channelOf(seen)));
}

/** Presents a message from the core in the native API's terms. */
class BrokerMessage extends DeliveredQueueMessage {
  readonly seen: Seen;

  constructor(seen: Seen, channel: string) {
    super(channel, seen.message.body);
    this.seen = seen;
    this.sequence = seen.sequence;
  }

  get messageId(): string {
    return this.seen.message.id;
  }

  get clientId(): string {
    return this.seen.message.clientId;
  }

  get metadata(): string {
    return this.seen.message.metadata;
  }

  get tags(): Tags {
    return this.seen.message.tags;
  }

  get timestamp(): bigint {
    return nanoseconds(this.seen.enqueuedAt);
  }

  get receiveCount(): number {
    return this.seen.receiveCount;
  }

  get reRoutedFrom(): string {
    return this.seen.reRoutedFrom;
  }

  get expirationAt(): bigint {
    return nanoseconds(this.seen.expiresAt);
  }

  get delayedTo(): bigint {
    return nanoseconds(this.seen.delayedTo);
  }

  // A dead letter has no policy any more. A moved message keeps its receive limit, but not its
  // delay and expiration.
  get policy(): Partial<QueueMessagePolicy> {
    const { message, reRoutedFrom, maxReceiveCount } = this.seen;
    if (reRoutedFrom === '') return deliveredPolicy(message);
    if (maxReceiveCount === 0) return {};
    return { maxReceiveCount, maxReceiveQueue: message.policy.maxReceiveQueue ?? '' };
  }

  protected writeId(tag: number, writer: ProtobufWriter): void {
    const { message } = this.seen;
    if (message instanceof MessageView && !message.hasOwnId) {
      // An id that the broker generated is written without building a string.
      const lengthBefore = writer.length;
      const at = writer.reserve(MINTED_ID_CHARS);
      message.putMintedId(writer.buffer, at);
      writer.header(tag, lengthBefore);
    } else if (message.id !== '') writer.string(tag, message.id);
  }
}

const NO_POLICY: QueueMessagePolicy = {
  expirationSeconds: 0,
  delaySeconds: 0,
  maxReceiveCount: 0,
  maxReceiveQueue: '',
};

function deliveredPolicy({ policy }: StoredMessage): Partial<QueueMessagePolicy> {
  const { expirationMs, delayMs, maxReceiveCount, maxReceiveQueue } = policy;
  if ((expirationMs ?? delayMs ?? maxReceiveCount ?? maxReceiveQueue) === undefined) return NO_POLICY;
  return {
    // Other protocols use milliseconds. Round up, so that a short duration does not show as none.
    expirationSeconds: Math.ceil((expirationMs ?? 0) / 1000),
    delaySeconds: Math.ceil((delayMs ?? 0) / 1000),
    maxReceiveCount: maxReceiveCount ?? 0,
    maxReceiveQueue: maxReceiveQueue ?? '',
  };
}
