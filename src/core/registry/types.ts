import type { ChannelName } from '../channel-name.js';
import type { LogSettings } from '../log-types.js';
import type { ChannelTarget } from '../ports/placement.js';
import type { QueueSettings } from '../queue-types.js';

/** A connector's resource, such as a queue, topic or exchange: versioned JSON under a kind and a key. */
export interface RegistryEntry<T = unknown> {
  readonly kind: string;
  readonly key: string;
  readonly value: T;
  /** Starts at 1 and rises by 1 with each write. */
  readonly version: number;
}

/** `expected` is a compare-and-set: 0 = must not exist, n = must be at version n, absent = no check. */
export type Change =
  | {
      readonly do: 'put';
      readonly kind: string;
      readonly key: string;
      readonly value: unknown;
      readonly expected?: number;
    }
  | { readonly do: 'remove'; readonly kind: string; readonly key: string; readonly expected?: number }
  /** Creates a queue. An existing one fails with `already-exists`, or with `ifMissing` is left unchanged. */
  | {
      readonly do: 'create-queue';
      readonly channel: ChannelName;
      readonly settings?: Partial<QueueSettings>;
      readonly ifMissing?: boolean;
      /** With several partitions: whose partition it is to share. Absent: one of the emptiest. */
      readonly at?: ChannelTarget;
      /** Its connector lets it leave the controller partition, where its prefix would keep it. */
      readonly isSpread?: boolean;
    }
  | { readonly do: 'update-queue'; readonly channel: ChannelName; readonly settings: Partial<QueueSettings> }
  /**
   * Deletes the queue with its groups and messages, if it exists. `ifEmpty` fails with `precondition` while
   * it has a message in any state, and always outside the controller partition: use `at: ON_CONTROLLER`.
   */
  | { readonly do: 'delete-queue'; readonly channel: ChannelName; readonly ifEmpty?: boolean }
  | {
      readonly do: 'create-log';
      readonly channel: ChannelName;
      readonly settings?: Partial<LogSettings>;
      readonly ifMissing?: boolean;
      readonly at?: ChannelTarget;
      /** Its connector lets it leave the controller partition, where its prefix would keep it. */
      readonly isSpread?: boolean;
    }
  | { readonly do: 'update-log'; readonly channel: ChannelName; readonly settings: Partial<LogSettings> }
  | { readonly do: 'delete-log'; readonly channel: ChannelName }
  /** Makes `alias` a name of `channel`. Fails if it is a channel, or with `keep` an alias of another one. */
  | {
      readonly do: 'set-alias';
      readonly alias: ChannelName;
      readonly channel: ChannelName;
      readonly keep?: boolean;
    }
  | { readonly do: 'remove-alias'; readonly alias: ChannelName };

/** Groups the entries of one kind by something in their value. Define it as a constant: it is built on first use and then kept up to date. */
export interface RegistryIndex {
  readonly kind: string;
  /** Undefined: the entry is in no group. Must not throw. */
  readonly groupOf: (entry: RegistryEntry) => string | undefined;
}

/** A kind without entries. Its watchers get the name of each queue, log and alias that is created, changed or deleted. */
export const CHANNEL_NAMES = 'polymq.channel-names';

/** Read side of the registry. Writes go through `Broker.change`. */
export interface RegistryView {
  get<T>(kind: string, key: string): RegistryEntry<T> | undefined;
  /** All of a kind, by key in code unit order. */
  list<T>(kind: string): readonly RegistryEntry<T>[];
  /** The entries whose keys start with `prefix` and are not below `from`, by key. Read them before the next `await`. */
  scan<T>(kind: string, from: string, prefix?: string): Iterable<RegistryEntry<T>>;
  /** Like `scan`, for one group of an index. */
  scanGroup<T>(index: RegistryIndex, group: string, from?: string): Iterable<RegistryEntry<T>>;
  count(kind: string): number;
  /** Whether any entry has a kind that starts with `prefix`. */
  hasKinds(prefix: string): boolean;
  /** Reports each committed write of the kind on any node (undefined = removed). Returns the unsubscribe. */
  watch(kind: string, seen: (key: string, entry: RegistryEntry | undefined) => void): () => void;
}
