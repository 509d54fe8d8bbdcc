/** A connector's resource, such as a queue, topic or exchange: versioned JSON under a kind and a key. */
export interface RegistryEntry<T = unknown> {
  readonly kind: string;
  readonly key: string;
  readonly value: T;
  /** Starts at 1 and rises by 1 with each write. */
  readonly version: number;
}

/** `expected` is a compare-and-set: 0 = must not exist, n = must be at version n, absent = no check. */
export type RecordChange =
  | {
      readonly do: 'put';
      readonly kind: string;
      readonly key: string;
      readonly value: unknown;
      /** A memory alarm does not refuse it. Only for the broker's own records, whose number no client can raise. */
      readonly passesAlarm?: boolean;
      readonly expected?: number;
    }
  | { readonly do: 'remove'; readonly kind: string; readonly key: string; readonly expected?: number };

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
  /** The number of entries in one group of an index, found without visiting them. */
  countGroup(index: RegistryIndex, group: string): number;
  /** Whether any entry has a kind that starts with `prefix`. */
  hasKinds(prefix: string): boolean;
  /** Reports each committed write of the kind on any node (undefined = removed). Returns the unsubscribe. */
  watch(kind: string, seen: (key: string, entry: RegistryEntry | undefined) => void): () => void;
}
