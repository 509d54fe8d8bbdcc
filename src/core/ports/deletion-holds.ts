import type { ChannelName } from '../channel-name.ts';
import type { RecordChange } from './registry-view.ts';

export interface DeletionHold {
  /**
   * The change to put into the batch that deletes. It ends the hold, or fails the batch with `version-conflict` if the hold
   * has already ended.
   */
  readonly end: RecordChange;
  isHeld(): boolean;
  /** Ends the hold if nothing else has. Never rejects, because a hold also ends by itself. */
  release(): Promise<void>;
}

/** Keeps the condition of a deletion true in a whole cluster, from its check until the deletion. See docs/adr/0092. */
export interface DeletionHolds {
  /** Resolves when every node holds the names. Calls for a channel with such a name then wait, but its stats can be read. */
  take(names: readonly string[]): Promise<DeletionHold>;
  /** Resolves when a hold on the name ends. Undefined if there is none. */
  ended(name: string): Promise<void> | undefined;
  /** Resolves when what these partitions have accepted is stored. */
  finishWrites(partitions: readonly number[]): Promise<unknown>;
  /** Finishes the writes of all partitions, and says whether an outbox has a message for one of these channels. Rejects if a partition does not answer. */
  hasMessagesOnTheirWay(channels: readonly ChannelName[]): Promise<boolean>;
}
