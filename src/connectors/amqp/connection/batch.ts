import type { OutgoingMessage } from '../../../core/message.js';
import type { LeaseToken } from '../../../core/queue-types.js';
import type { AmqpChannel } from '../channel/amqp-channel.js';
import { isAppended } from '../topology/stream-delays.js';
import type { Queue } from '../topology/types.js';
import type { Content } from '../wire/frame-writer.js';

/** In place of a count: the publish reached nothing, so nothing can go wrong with it. */
export const UNROUTED = -1;

/** A batch that is one transaction: all of it or nothing, with acknowledgements. */
export interface Commit {
  readonly acks: readonly LeaseToken[];
  readonly done: (stored: boolean) => void;
}

/** Publishes handed to the broker in one call. Three lists of equal length, one place a publish. */
export class Batch {
  readonly messages: OutgoingMessage[] = [];
  /** Messages for streams: they are appended to their logs, in the same entry. */
  readonly events: OutgoingMessage[] = [];
  readonly channels: AmqpChannel[] = [];
  /** Confirm numbers; 0 without confirms. */
  readonly numbers: number[] = [];
  /** How many of the messages are this publish's: one for each queue it reached, streams apart. */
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

  /** Adds the messages of one publish, each for the queue at its place. */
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

/** One publish that takes several batches: its outcome is known when all of them have theirs. */
export interface Spread {
  parts: number;
  stored: boolean;
}
