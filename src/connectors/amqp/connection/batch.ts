import type { OutgoingMessage } from '../../../core/message.js';
import type { LeaseToken } from '../../../core/queue-types.js';
import type { AmqpChannel } from '../channel/amqp-channel.js';
import { isAppended } from '../topology/stream-delays.js';
import type { Queue } from '../topology/types.js';
import type { Content } from '../wire/frame-writer.js';

/** Stands in `counts` for a publish that reached no queue, and therefore cannot fail. */
export const UNROUTED = -1;

/** Makes a batch a transaction: its messages and these acknowledgements are stored atomically. */
export interface Commit {
  readonly acks: readonly LeaseToken[];
  readonly done: (stored: boolean) => void;
}

/**
 * Publishes that are passed to the broker in one call. `channels`, `numbers` and `counts` have one
 * element for each publish.
 */
export class Batch {
  readonly messages: OutgoingMessage[] = [];
  /** Messages for streams: they are appended to their logs, in the same entry. */
  readonly events: OutgoingMessage[] = [];
  readonly channels: AmqpChannel[] = [];
  /** Confirm numbers; 0 without confirms. */
  readonly numbers: number[] = [];
  /**
   * The number of entries in `messages` for each publish: one for each queue that it reached,
   * excluding streams.
   */
  readonly counts: number[] = [];
  /** Returns of unroutable publishes that wait for the end of a resource alarm. */
  returns: { readonly channel: AmqpChannel; readonly content: Content }[] | undefined;
  bytes = 0;
  /** Bytes of bodies and properties, counted once for each queue. */
  sentBytes = 0;
  ended = false;
  commit: Commit | undefined;
  /** Set when this batch is a part of one publish to very many queues. */
  spread: Spread | undefined;

  /** Adds the messages of one publish. `messages[i]` is for `queues[i]`. */
  add(
    channel: AmqpChannel,
    number: number,
    queues: readonly Queue[],
    messages: readonly OutgoingMessage[],
  ): void {
    const before = this.messages.length;
    for (let i = 0; i < messages.length; i++) {
      const message = messages[i] as OutgoingMessage;
      (isAppended(queues[i] as Queue, message) ? this.events : this.messages).push(message);
    }
    this.channels.push(channel);
    this.numbers.push(number);
    this.counts.push(messages.length === 0 ? UNROUTED : this.messages.length - before);
  }
}

/**
 * A publish that is split over several batches. Its outcome is known once every batch has finished.
 */
export interface Spread {
  parts: number;
  stored: boolean;
}
