import type { ChannelName } from '../../channel-name.ts';
import type { StoredMessage } from '../../message.ts';
import type { Translators } from '../../message-codec.ts';
import { MessageView } from '../../message-codec.ts';
import { firstReceiveTime } from '../dead-letter/earlier-deliveries.ts';
import type { Queue } from '../state/queue.ts';
import type { MessageTable } from '../state/message-table.ts';
import type { Delivery, PeekedMessage } from '../../queue-types.ts';

/** A delivered or peeked message. It wraps the journal's bytes and decodes them on first access. */
export class MessageOut implements Delivery, PeekedMessage {
  readonly channel: ChannelName;
  readonly sequence: number;
  readonly attempt: number;
  readonly enqueuedAt: number;
  readonly receiveCount: number;
  readonly redelivered: boolean;
  readonly firstReceivedAt: number;
  readonly expiresAt: number;
  readonly delayedTo: number;
  readonly reRoutedFrom: string;
  readonly maxReceiveCount: number;
  readonly leaseEndsAt: number | undefined;
  #payload: Uint8Array;
  readonly #translators: Translators;
  #message: StoredMessage | undefined;

  constructor(queue: Queue, slot: number, table: MessageTable, source: MessageSource) {
    const c = table.chunk(slot);
    const i = table.index(slot);
    const count = c.count[i] as number;
    const extras = table.extras.size > 0 ? table.extras.get(slot) : undefined;
    this.channel = queue.name;
    this.sequence = c.sequence[i] as number;
    this.attempt = count;
    this.enqueuedAt = c.enqueuedAt[i] as number;
    this.receiveCount = count - (extras === undefined ? 0 : extras.uncounted);
    this.redelivered = this.receiveCount > 1 || extras?.wasInterrupted === true;
    this.firstReceivedAt = firstReceiveTime(table, slot, extras);
    this.expiresAt = extras === undefined ? 0 : extras.expiresAt;
    this.delayedTo = extras === undefined ? 0 : extras.delayedTo;
    this.reRoutedFrom = extras === undefined ? '' : extras.reRoutedFrom;
    this.maxReceiveCount = extras === undefined ? 0 : extras.maxReceiveCount;
    this.leaseEndsAt = source.leaseEndsAt;
    this.#payload = source.payload;
    this.#translators = source.translators;
  }

  /** Supplies content that had to be read from disk. Call before the first access to `message`. */
  fill(payload: Uint8Array): void {
    this.#payload = payload;
  }

  get message(): StoredMessage {
    return (this.#message ??= new MessageView(this.#payload, this.#translators));
  }
}

/** The content of a `MessageOut`, and the end of its lease (undefined = no lease). */
export interface MessageSource {
  readonly payload: Uint8Array;
  readonly translators: Translators;
  readonly leaseEndsAt: number | undefined;
}
