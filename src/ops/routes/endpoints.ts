import type { PortableMessage } from '../../connectors/kit/portable/message.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { StoredMessage } from '../../core/message.ts';
import type { Removal, SendOutcome } from '../../core/queue-types.ts';
import type { MoveSource } from '../../connectors/kit/delivery/move.ts';

/** A message in its source. */
export interface Stored {
  readonly channel: ChannelName;
  readonly sequence: number;
  readonly storedAt: number;
  readonly message: StoredMessage;
  readonly reRoutedFrom?: string;
  /** Present if it comes from a queue. */
  readonly attempt?: number;
}

/** A message that a route has taken, with the route's bookkeeping beside it. */
export interface Taken {
  readonly stored: Stored;
  readonly message: PortableMessage;
  /** The number of routes that it has passed. */
  readonly hops: number;
  /** The topics between which routes have copied it, with nothing else in between, as `placeName` names them. */
  readonly seen: readonly string[];
  /** It reached a source that the route no longer had. */
  readonly isLate: boolean;
  /** Why `message` has only the body. */
  readonly whyUnread?: string;
}

/** Why a route is finished with a message. */
export type Result = Removal & {
  readonly reason: string;
  readonly target?: ChannelName | undefined;
  readonly targetKind?: 'log' | undefined;
  /** The id of a moved message at the target. */
  readonly copyId?: string | undefined;
};

/** Makes one send with these options. It rejects unless that send has stored its entry. */
export type Store = (source: MoveSource) => Promise<readonly SendOutcome[]>;

export interface RouteBatch {
  /** In the order of the source. */
  readonly messages: readonly Taken[];
  /** The messages whose own topic the route's owner may not read. Throws if the owner has lost its right to the whole source. */
  forbidden?(): ReadonlySet<Taken>;
  /** Finishes the next messages, one for each result, in the journal entry that `store` writes. */
  finish(results: readonly Result[], store: Store): Promise<readonly SendOutcome[]>;
  /** Ends the batch and frees its memory. The unfinished messages come again in the same order, also if this rejects. */
  release(): Promise<void>;
}

export interface RouteSource {
  /** Waits for up to `max` messages. Undefined: there are none yet. The previous batch must have been released. A rejection makes the route wait. */
  take(signal: AbortSignal, max: number): Promise<RouteBatch | undefined>;
  /** The messages that the route has yet to finish. */
  backlog(): number;
  /** With `isRemoved`, the source also forgets how far it has been read. */
  close(isRemoved: boolean): Promise<void>;
}

/** A message passes through at most this many routes, so that a loop ends. */
export const HOPS_MAX = 16;
