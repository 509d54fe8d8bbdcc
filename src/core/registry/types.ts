import type { ChannelName } from '../channel-name.ts';
import type { LogSettings } from '../log-types.ts';
import type { ChannelTarget } from '../ports/placement.ts';
import type { RecordChange } from '../ports/registry-view.ts';
import type { QueueSettings } from '../queue-types.ts';

export {
  CHANNEL_NAMES,
  type RegistryEntry,
  type RegistryIndex,
  type RegistryView,
} from '../ports/registry-view.ts';

export type Change =
  | RecordChange
  /** Creates a queue. An existing one fails with `already-exists`, or with `ifMissing` is left unchanged. */
  | {
      readonly do: 'create-queue';
      readonly channel: ChannelName;
      readonly settings?: Partial<QueueSettings>;
      readonly ifMissing?: boolean;
      /** With several partitions: whose partition it is to share. Absent: one of the emptiest. */
      readonly at?: ChannelTarget;
      /** Allows any partition, although channels with this name's prefix are by default created in the controller partition. */
      readonly isSpread?: boolean;
    }
  | { readonly do: 'update-queue'; readonly channel: ChannelName; readonly settings: Partial<QueueSettings> }
  | Deletion
  | {
      readonly do: 'create-log';
      readonly channel: ChannelName;
      readonly settings?: Partial<LogSettings>;
      readonly ifMissing?: boolean;
      readonly at?: ChannelTarget;
      /** Allows any partition, although channels with this name's prefix are by default created in the controller partition. */
      readonly isSpread?: boolean;
    }
  | { readonly do: 'update-log'; readonly channel: ChannelName; readonly settings: Partial<LogSettings> }
  /** Makes `alias` a name of `channel`. Fails if it is a channel, or with `keep` an alias of another one. */
  | {
      readonly do: 'set-alias';
      readonly alias: ChannelName;
      readonly channel: ChannelName;
      readonly keep?: boolean;
    }
  | { readonly do: 'remove-alias'; readonly alias: ChannelName };

/** Deletes a channel with its groups and messages, if it exists. A condition that does not hold fails the batch with `precondition`. */
export type Deletion =
  | {
      readonly do: 'delete-queue';
      readonly channel: ChannelName;
      /** It has no message in any state, and none is on its way to it. */
      readonly ifEmpty?: boolean;
      /** With `ifEmpty`: delivered messages that await their settlement do not count, and are dropped with the queue. */
      readonly dropsLeased?: boolean;
      /** The queue's `lastSequence` is still this number, and no message is on its way to the queue. */
      readonly ifLastSequence?: number;
      /** The deletion's result is the number of ready and delayed messages that were deleted with the queue. */
      readonly isCounted?: boolean;
    }
  | { readonly do: 'delete-log'; readonly channel: ChannelName; readonly ifEmpty?: boolean };
