import type { ChannelName } from '../channel-name.js';
import type { LogSettings } from '../log/types.js';
import type { Site } from '../ports/placement.js';
import type { QueueSettings } from '../queue/types.js';

/** A connector's own resource (an SQS queue, a topic, an exchange): JSON value under a kind and key, with a version. */
export interface RegistryEntry<T = unknown> {
  readonly kind: string;
  readonly key: string;
  readonly value: T;
  /** 1 at creation, +1 a write. */
  readonly version: number;
}

/** `expected`: compare-and-set. 0 = must not exist, n = must be at this version, absent = whatever is there. */
export type Change =
  | {
      readonly do: 'put';
      readonly kind: string;
      readonly key: string;
      readonly value: unknown;
      readonly expected?: number;
    }
  | { readonly do: 'remove'; readonly kind: string; readonly key: string; readonly expected?: number }
  /** Makes a queue; `ifMissing` leaves an existing one (and its settings) alone, else it is `already-exists`. */
  | {
      readonly do: 'create-queue';
      readonly channel: ChannelName;
      readonly settings?: Partial<QueueSettings>;
      readonly ifMissing?: boolean;
      /** In a cluster with several partitions: which one it is to share. Absent: one of the emptiest. */
      readonly at?: Site;
    }
  | { readonly do: 'update-queue'; readonly channel: ChannelName; readonly settings: Partial<QueueSettings> }
  /**
   * Deletes the queue, its sub-channels and all messages. A missing one is fine. `ifEmpty`: refused (`precondition`) while messages are
   * ready or on their way in, and always for a queue of another partition than home: who needs it makes the queue `at` home.
   */
  | { readonly do: 'delete-queue'; readonly channel: ChannelName; readonly ifEmpty?: boolean }
  | {
      readonly do: 'create-log';
      readonly channel: ChannelName;
      readonly settings?: Partial<LogSettings>;
      readonly ifMissing?: boolean;
      readonly at?: Site;
    }
  | { readonly do: 'update-log'; readonly channel: ChannelName; readonly settings: Partial<LogSettings> }
  | { readonly do: 'delete-log'; readonly channel: ChannelName }
  /** `alias` becomes another name of `channel`. Refused while `alias` is a channel of its own, and with `keep` while it names another one. */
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

/** Read side of the registry. Writes go through `Broker.change`. */
export interface RegistryView {
  get<T>(kind: string, key: string): RegistryEntry<T> | undefined;
  /** All of a kind, by key in code unit order. */
  list<T>(kind: string): readonly RegistryEntry<T>[];
  /** The entries whose keys start with `prefix` and are not below `from`, by key. Read them before the next `await`. */
  scan<T>(kind: string, from: string, prefix?: string): Iterable<RegistryEntry<T>>;
  /** Likewise the entries of one group of an index. */
  scanGroup<T>(index: RegistryIndex, group: string, from?: string): Iterable<RegistryEntry<T>>;
  count(kind: string): number;
  /** Called after each committed write of the kind, also another node's. Value undefined = removed. Returns the un-watch. */
  watch(kind: string, seen: (key: string, entry: RegistryEntry | undefined) => void): () => void;
}
