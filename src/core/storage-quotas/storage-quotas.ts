import { isInternal, type ChannelName } from '../channel-name.ts';
import { BrokerError } from '../errors.ts';
import { refusesMoves, Tally, type StorageQuota } from './tally.ts';

/** Number of channels whose quotas are cached. A full cache is cleared. */
const CACHED_CHANNELS_MAX = 10_000;

/** A holder's bytes by the name of the quota, as nodes send them to each other. */
export type TallyReport = readonly [holder: string, bytes: readonly (readonly [string, number])[]];

/** A quota that is used up, and the channel through which a send would reach it. */
export interface FullQuota {
  readonly quota: StorageQuota;
  readonly channel: ChannelName;
}

interface Parts {
  /** The names under which a channel counts: its own, and those of the resources for which it keeps messages. */
  namesOf(channel: string): readonly string[];
  /** The real queue or log behind an alias or a message group. */
  baseOf(channel: ChannelName): ChannelName;
  onRefusal(quota: string, channel: ChannelName): void;
}

/** A node's storage quotas, which its partitions and connectors share (ADR-0079). */
export class StorageQuotas {
  readonly all: readonly StorageQuota[];
  /** Each hears of a queue whose quotas have changed. */
  readonly linkListeners = new Set<(queue: ChannelName) => void>();
  readonly #parts: Parts;
  readonly #tallies = new Map<string, Tally>();
  readonly #cache = new Map<string, readonly StorageQuota[]>();
  readonly #linked = new Map<string, readonly StorageQuota[]>();

  constructor(all: readonly StorageQuota[], parts: Parts) {
    this.all = all;
    this.#parts = parts;
  }

  full(): readonly StorageQuota[] {
    return this.all.filter(isFull);
  }

  hasFull(): boolean {
    return this.all.some(isFull);
  }

  /** The quotas whose patterns cover this real name. */
  covering(channel: string): readonly StorageQuota[] {
    const known = this.#cache.get(channel);
    if (known !== undefined) return known;
    const names = isInternal(channel) ? [] : this.#parts.namesOf(channel);
    const quotas = this.all.filter((quota) => names.some((name) => quota.covers(name)));
    if (this.#cache.size >= CACHED_CHANNELS_MAX) this.#cache.clear();
    this.#cache.set(channel, quotas);
    return quotas;
  }

  /** The quotas that count the channel with this real name. */
  counting(channel: string): readonly StorageQuota[] {
    return this.#linked.get(channel) ?? this.covering(channel);
  }

  /** Like `counting`, for a name that a sender uses. */
  reachedBy(channel: ChannelName): readonly StorageQuota[] {
    return this.counting(this.#parts.baseOf(channel));
  }

  /** Counts a queue for the topics that feed it too, where its name does not tell them. */
  link(queue: ChannelName, topics: readonly string[]): void {
    const quotas = topics.flatMap((topic) => this.covering(topic));
    if (quotas.length > 0) this.#linked.set(queue, [...new Set([...this.covering(queue), ...quotas])]);
    else if (!this.#linked.delete(queue)) return;
    for (const listener of this.linkListeners) listener(queue);
  }

  /** The error for a send that would reach these channels, if one has a full quota. */
  refusalOf(targets: readonly { readonly channel: ChannelName }[]): BrokerError | undefined {
    return this.refusalFor(this.fullOf(targets));
  }

  refusalAmong(
    channels: readonly ChannelName[],
    quotasOf: (channel: ChannelName) => readonly StorageQuota[],
    uncountedBytes = 0,
  ): BrokerError | undefined {
    return this.refusalFor(this.fullAmong(channels, quotasOf, uncountedBytes));
  }

  /** Like `refusalOf`, but it only looks, so nothing is counted or logged. */
  fullOf(targets: readonly { readonly channel: ChannelName }[]): FullQuota | undefined {
    if (!this.hasFull()) return undefined;
    return this.fullAmong(
      targets.map(({ channel }) => channel),
      (channel) => this.reachedBy(channel),
    );
  }

  /** The first of these channels whose quota is full, if any. */
  fullAmong(
    channels: readonly ChannelName[],
    quotasOf: (channel: ChannelName) => readonly StorageQuota[],
    uncountedBytes = 0,
  ): FullQuota | undefined {
    for (const channel of channels) {
      const quota = quotasOf(channel).find(
        ({ usedBytes, bytesMax }) => usedBytes + uncountedBytes >= bytesMax,
      );
      if (quota !== undefined) return { quota, channel };
    }
    return undefined;
  }

  noteRefusal({ quota, channel }: FullQuota): void {
    this.#parts.onRefusal(quota.name, channel);
  }

  /**
   * The error's kind is `unavailable`, so that code which moves confirmed messages keeps them and tries again. Only the log names the
   * channel, which may be another team's.
   */
  refusalFor(full: FullQuota | undefined): BrokerError | undefined {
    if (full === undefined) return undefined;
    this.noteRefusal(full);
    return new BrokerError(
      'unavailable',
      `The storage quota '${full.quota.name}' of ${full.quota.bytesMax} bytes is used up. Consume or purge its channels, or raise it in QUOTAS_STORAGE. The broker's log names the channel that this send would reach.`,
      { errorCode: 'storage-quota' },
    );
  }

  /** Like `refusalOf`, for copies that the broker makes of what it has accepted. A quota refuses them only from twice its limit. */
  refusalOfCopies(targets: readonly { readonly channel: ChannelName }[]): BrokerError | undefined {
    if (!this.all.some(refusesMoves)) return undefined;
    return this.refusalAmong(
      targets.map(({ channel }) => channel),
      (channel) => this.reachedBy(channel).filter(refusesMoves),
    );
  }

  /** Begins to count for a holder, from zero. */
  open(holder: string): Tally {
    const tally = new Tally();
    this.#tallies.get(holder)?.discard();
    this.#tallies.set(holder, tally);
    return tally;
  }

  /** The tallies that this node counts itself. */
  report(): readonly TallyReport[] {
    return [...this.#tallies]
      .filter(([, { isOpen }]) => isOpen)
      .map(([holder, tally]) => [holder, Array.from(tally.bytes, ([{ name }, bytes]) => [name, bytes])]);
  }

  /** Takes another node's numbers. A holder that nobody reports, as during a failover, keeps its last ones. */
  learn([holder, counts]: TallyReport): void {
    if (this.#tallies.get(holder)?.isOpen === true) return;
    const tally = this.open(holder);
    const bytes = new Map(counts);
    for (const quota of this.all) tally.add([quota], bytes.get(quota.name) ?? 0);
    tally.isOpen = false;
  }
}

function isFull({ usedBytes, bytesMax }: StorageQuota): boolean {
  return usedBytes >= bytesMax;
}
