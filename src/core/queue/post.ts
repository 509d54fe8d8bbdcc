import type { ChannelName } from '../channel-name.js';
import type { AppendResult } from '../log/types.js';
import type { MessagePolicy, OutgoingMessage } from '../message.js';
import type { Arrival } from '../partition/records.js';
import type { Queue } from './family.js';
import type { Acceptance } from './send-operation.js';
import type { QueueSettings, SendOutcome } from './types.js';

/** Where a letter goes, and the outbox it waits in. */
export interface Address {
  readonly outbox: Queue;
  /** The real name. */
  readonly to: ChannelName;
  readonly toLog?: true | undefined;
  /** It is for this channel of that name, and goes with it. Absent: for whichever there is when it arrives. */
  readonly incarnation?: string | undefined;
  /** The queue is made when it exists nowhere. */
  readonly createMissing?: true | undefined;
}

/** How a letter enters its queue: what an arrival is made of, before the queue's settings have had their say. */
export interface Handling {
  readonly priority?: number | undefined;
  readonly policy?: MessagePolicy | undefined;
  readonly dedupId?: string | undefined;
  /** Unix ms; the end of a life that began in another queue. */
  readonly expiresAt?: number | undefined;
  readonly reRoutedFrom?: string | undefined;
  /** See `addEarlierDeliveries`. */
  readonly deliveries?: number | undefined;
  /** A full queue may refuse it, as it does what is sent, and never what is moved or copied. */
  readonly refusable?: true | undefined;
}

/** A message of a send that was taken as a letter. */
export interface Posted extends Acceptance {
  /** Its arrival in the outbox, for the main entry. */
  enter(now: number): Arrival;
}

/** A batch of events of which some are for logs elsewhere. */
export interface PartedEvents {
  readonly here: readonly OutgoingMessage[];
  /** Writes the others as letters into the main entry, and puts their results among those of `here`. */
  write(letters: { readonly slots: number[]; readonly queues: Queue[] }, results: AppendResult[]): void;
}

/**
 * What queues and logs know of the outboxes of a partition that has neighbours. A letter is a message in an outbox: its content is what
 * it would be in its channel, and is shared or moved like any other. Names may be aliases. No address: the channel is here.
 */
export interface Post {
  /** Of a queue in any partition. */
  settingsOf(queue: ChannelName): QueueSettings | undefined;
  hasLog(name: ChannelName): boolean;
  /** Throws `precondition` when one of them is in another partition. */
  requireHere(queue: ChannelName, log: ChannelName | undefined): void;
  /** Sets the outcomes of the messages that are for elsewhere. Throws `unavailable` when an outbox of theirs is full. */
  sortMessages(messages: readonly OutgoingMessage[], outcomes: SendOutcome[]): void;
  isPosted(outcome: Acceptance): outcome is Posted;
  /** Undefined when all are for here. Throws `unavailable` likewise, when they are `refusable`. */
  sortEvents(events: readonly OutgoingMessage[], refusable: boolean): PartedEvents | undefined;
  /** For what leaves another queue. Throws `not-found` without `createMissing`. */
  forMove(queue: ChannelName, createMissing: boolean): Address | undefined;
  /** For the copies of a log's events. Throws `unavailable` likewise. */
  forCopies(queue: ChannelName, refusable: boolean): Address | undefined;
  /** The same outbox, for a sub-channel. Throws `invalid-argument`. */
  within(address: Address, channel: ChannelName): Address;
  /** The arrival of a letter in its outbox, for the main entry. `at`: when it would have entered its channel. */
  enter(address: Address, handling: Handling, at: number): Arrival;
  /** Likewise for the side entry. */
  enterAside(address: Address, handling: Handling, at: number): Arrival;
  /** A letter is in this outbox although its entry was lost, and is written again. */
  doubt(outbox: Queue): void;
}
