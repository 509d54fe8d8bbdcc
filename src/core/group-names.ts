import { channelName, type ChannelName } from './channel-name.ts';

/*
 * A message group's channel is named `{queue}{separator}{group}`; the code calls the separator a mark. Names
 * can be ambiguous: `x.k.k.a` is group `a` of queue `x.k`, and also group `k.a` of queue `x`. Connectors
 * encode the dots in a group, so they always mean the longest queue that exists.
 */

/** Appended to a group's channel name if that name is taken. No encoded group ends with it. */
export const TAKEN_SUFFIX = '%';

/** What names are resolved against: one broker's channels, or the catalog of a cluster. */
export interface ChannelNames {
  /** The group separators in use. */
  separators(): Iterable<string>;
  /** Whether a queue with exactly this name has message groups with this separator. */
  hasSeparator(queue: ChannelName, separator: string): boolean;
}

export interface AliasedNames extends ChannelNames {
  aliasTarget(alias: ChannelName): ChannelName | undefined;
  /** Whether a queue or log, not a message group, has exactly this name. */
  exists(name: ChannelName): boolean;
  isBatchLog(name: ChannelName): boolean;
}

/** The further parts of a batch log are named `{log}~1` and so on. Its first part is the log itself, which this suffix names explicitly. */
export const FIRST_PART_SUFFIX = '~0';

/** Resolves the explicit name of a batch log's first part. Any other name is returned as it is. */
export function resolveFirstPart(name: ChannelName, names: AliasedNames): ChannelName {
  if (!name.endsWith(FIRST_PART_SUFFIX) || names.exists(name)) return name;
  const log = name.slice(0, -FIRST_PART_SUFFIX.length) as ChannelName;
  return names.isBatchLog(log) ? log : name;
}

/** The longest queue that `name` can be a group of. Tries each separator's last and first occurrence only. */
export function queueOfGroup(name: string, names: ChannelNames): ChannelName | undefined {
  let longest: ChannelName | undefined;
  for (const separator of names.separators()) {
    const last = name.lastIndexOf(separator);
    if (last <= (longest?.length ?? 0)) continue;
    const queue = name.slice(0, last) as ChannelName;
    if (names.hasSeparator(queue, separator)) {
      longest = queue;
      continue;
    }
    const first = name.indexOf(separator);
    if (first === last || first <= (longest?.length ?? 0)) continue;
    const shorter = name.slice(0, first) as ChannelName;
    if (names.hasSeparator(shorter, separator)) longest = shorter;
  }
  return longest;
}

/** Resolves an alias. A group of an alias is a group of its target, unless another channel has the name. */
export function resolveAlias(name: ChannelName, names: AliasedNames): ChannelName {
  const direct = names.aliasTarget(name);
  if (direct !== undefined) return direct;
  let resolved = name;
  let longest = 0;
  for (const separator of names.separators()) {
    const first = name.indexOf(separator);
    if (first < 0) continue;
    for (const at of [name.lastIndexOf(separator), first]) {
      const target = at > longest ? names.aliasTarget(name.slice(0, at) as ChannelName) : undefined;
      if (target === undefined) continue;
      const real = (target + name.slice(at)) as ChannelName;
      // Earlier versions created channels under the resolved name even if the target lacked the separator.
      if (!names.hasSeparator(target, separator) && !names.exists(real)) continue;
      resolved = real;
      longest = at;
    }
  }
  if (longest === 0 || names.exists(name)) return name;
  return (queueOfGroup(name, names)?.length ?? 0) > longest ? name : resolved;
}

/** The part of a broker that `groupChannelOf` needs. */
export interface QueueLookup {
  baseOf(name: ChannelName): ChannelName;
  queueStats(name: ChannelName): unknown;
}

/**
 * The channel of a message group of `queue`: its `usual` name, or a suffixed one if a separate queue has that
 * name. Returns `queue` if it has no such groups.
 */
export function groupChannelOf(broker: QueueLookup, queue: ChannelName, usual: string): ChannelName {
  for (let name = usual as ChannelName; ; name = channelName(name + TAKEN_SUFFIX)) {
    if (broker.baseOf(name) === queue) return name;
    if (broker.queueStats(name) === undefined) return queue;
  }
}
