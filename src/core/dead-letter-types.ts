import type { ChannelName } from './channel-name.ts';
import type { Provenance, StoredMessage } from './message.ts';
import type { DeadLetterReason } from './queue-types.ts';

/** One target of a route. Copies are written in the same entry that removes the dead letter. */
export interface DeadLetterCopy {
  readonly channel: ChannelName;
  /** Replaces the origin bytes, for example to add a death history. Absent: they are unchanged. */
  readonly originBytes?: Uint8Array;
  /** Protocol of `originBytes`; default: the message's. With another one, tags and metadata are copied. */
  readonly originProtocol?: string;
  /** For a message whose stored priority is 0, which may also mean that it has none. */
  readonly priority?: number | undefined;
  /** The channel is a log. */
  readonly toLog?: boolean;
  /** Set by the core on the copy of a message that a full queue refused: that queue. */
  readonly reRoutedFrom?: string;
  /** Set by the core on an at-most-once copy: a full queue in another partition may refuse it on arrival. */
  readonly refusable?: true;
  /** Set by the core while events are observed. */
  readonly provenance?: Provenance | undefined;
  /** Set by the core in a cluster, for the case that the channel is gone when the copy arrives. */
  readonly routing?: Routing | undefined;
  /** Set by the core on a copy for a channel whose deletion is being written. The copy matters only if the deletion fails. */
  readonly isSpare?: true;
}

/** A dead letter's route, and all channels to which that has sent it, or none if they are too many to list. */
export interface Routing {
  readonly route: string;
  readonly channels: readonly ChannelName[];
}

/** Whether a target is to be treated as deleted, although the router may still know it. */
export type IsGone = (target: Pick<DeadLetterCopy, 'channel' | 'toLog'>) => boolean;

export interface DeadLetter {
  readonly message: StoredMessage;
  readonly channel: ChannelName;
  readonly reason: DeadLetterReason;
  readonly receiveCount: number;
  /** The channel from which it was dead-lettered or moved to `channel`; '' = a client sent it there. */
  readonly reRoutedFrom: string;
  /** Its sequence in `channel`, and when it became available there in Unix ms. Absent if `channel` was full and refused it. */
  readonly place?: { readonly sequence: number; readonly availableAt: number } | undefined;
  /** Unix ms when it was dead-lettered. */
  readonly now: number;
  /**
   * For receivers that have no channel. The core calls `deliver` when it sends the dead letter on, and does not count that as dropped. A
   * router must not deliver by itself, because it may be asked several times.
   */
  readonly whenSent: (deliver: () => void) => void;
}

/** Synchronously resolves `rest` of a route `scheme:rest`. Returning no copies drops the message. */
export interface DeadLetterRouter {
  (rest: string, letter: DeadLetter, isGone?: IsGone): readonly DeadLetterCopy[];
  /**
   * Resolves the route again for a copy that the router returned earlier. Only a router that chooses among targets has this
   * function.
   */
  readonly again?: (rest: string, copy: StoredMessage, isGone: IsGone) => readonly DeadLetterCopy[];
  /** Asked when a message of a group expires before other ready ones, in a queue with this route. True expires those too. It must not throw. */
  readonly expiresGroup?: (rest: string) => boolean;
}
