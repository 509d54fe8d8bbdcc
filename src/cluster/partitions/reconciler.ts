import { isDeepStrictEqual } from 'node:util';
import type { Clock, Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { OpenBroker } from '../../core/broker.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { Change } from '../../core/registry/types.ts';
import { adoptionRecord, hasAdopted } from '../catalog/adoption.ts';
import type { CatalogAccess } from '../catalog/catalog-access.ts';
import { generationOf, wasInCatalog } from '../catalog/lineage.ts';
import {
  CHANNEL_KINDS,
  RECORD_KINDS,
  type ChannelKind,
  type ChannelRecord,
  type CreatedRecord,
} from '../catalog/records.ts';
import { LostOffsets } from './lost-offsets.ts';
import { NameTakenError, UnknownChannelError } from './unknown-channels.ts';
import { isInDoubt } from './partition.ts';

/** The pause before a change that the journal rejected is retried. */
const RETRY_MS = 200;

export interface ReconcilerParts {
  readonly partition: number;
  readonly broker: OpenBroker;
  readonly access: Pick<CatalogAccess, 'catalog'> & Partial<Pick<CatalogAccess, 'change' | 'caughtUp'>>;
  /** How often a loss of this partition's data has been accepted. */
  readonly generation?: number | undefined;
  /** Called after a log was reconciled, which may have created it. */
  readonly onLogReconciled: (name: ChannelName) => void;
  /** Called after each round, with the first error if a channel could not be reconciled. */
  readonly onRoundEnd: (failure: unknown) => void;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Creates, updates and deletes a partition's channels to match the catalog. It compares state instead of replaying events,
 * so it does not matter how far an earlier leader got. It changes nothing until this node's catalog has caught up with the
 * controller once, because an earlier leader may have applied an unconfirmed change that this node lacks. The channels that
 * already match are served meanwhile.
 */
export class Reconciler {
  readonly #parts: ReconcilerParts;
  /** Channels that may differ from their record. */
  readonly #unreconciled = { queue: new Set<ChannelName>(), log: new Set<ChannelName>() };
  readonly #unwatch: () => void;
  readonly #lostOffsets: LostOffsets;
  #running: Promise<void> | undefined;
  #timer: Timer | undefined;
  #isRefused = false;
  #isStopped = false;
  #isCaughtUp: boolean;

  constructor(parts: ReconcilerParts) {
    this.#parts = parts;
    const { partition, broker, access } = parts;
    this.#lostOffsets = new LostOffsets(broker, parts.generation ?? 0);
    for (const kind of CHANNEL_KINDS) {
      const own = kind === 'queue' ? broker.queues('') : broker.logs('');
      for (const name of own) this.#unreconciled[kind].add(name);
      for (const [name, record] of access.catalog.channels[kind])
        if (record.partition === partition) this.#unreconciled[kind].add(name);
    }
    this.#unwatch = access.catalog.watchChannels(({ kind, name, was, is }) => {
      if (was?.partition !== partition && is?.partition !== partition) return;
      this.#unreconciled[kind].add(name);
      this.#begin();
    });
    this.#isCaughtUp = access.caughtUp === undefined;
    void access.caughtUp?.().then(() => {
      this.#isCaughtUp = true;
      this.#begin();
    });
    this.#begin();
  }

  /** Whether the channels that differ from the catalog have to wait for the controller. */
  get awaitsController(): boolean {
    return !this.#isCaughtUp;
  }

  get isDone(): boolean {
    return this.#unreconciled.queue.size + this.#unreconciled.log.size === 0;
  }

  /** Whether the channel matches the catalog. `name` must be neither an alias nor a message group. */
  has(kind: ChannelKind, name: ChannelName): boolean {
    return !this.#unreconciled[kind].has(name);
  }

  /** Whether the last round failed for some channel and the retry has not started yet. A leadership in doubt does not count. */
  get isStuck(): boolean {
    return this.#timer !== undefined && this.#isRefused;
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#unwatch();
  }

  #begin(): void {
    if (this.#running !== undefined || this.#isStopped) return;
    if (this.isDone && this.#lostOffsets.areSkipped && !this.#owesAdoption) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#running = this.#isCaughtUp ? this.#round() : this.#findMatching();
  }

  /** Marks the channels that already match the catalog as reconciled, without changing any channel. Never rejects. */
  async #findMatching(): Promise<void> {
    const { clock, onLogReconciled, onRoundEnd } = this.#parts;
    await Promise.resolve();
    this.#running = undefined;
    if (this.#isStopped) return;
    try {
      for (const kind of CHANNEL_KINDS) {
        if (kind === 'log' && !this.#lostOffsets.wereSkippedEarlier()) continue;
        for (const name of this.#unreconciled[kind]) {
          if (this.#nextStep(kind, name) !== undefined) continue;
          this.#unreconciled[kind].delete(name);
          if (kind === 'log') onLogReconciled(name);
        }
      }
    } catch {
      // The broker refuses reads while the node lease is in doubt.
      this.#timer = clock.after(RETRY_MS, () => this.#begin());
    }
    if (this.#isCaughtUp) this.#begin();
    onRoundEnd(undefined);
  }

  /** Never rejects. */
  async #round(): Promise<void> {
    // Yield, so that one round covers all channels of a catalog change.
    await Promise.resolve();
    const results = await Promise.allSettled(
      CHANNEL_KINDS.flatMap((kind) =>
        [...this.#unreconciled[kind]].map((name) => this.#reconcile(kind, name)),
      ),
    );
    const failures = results.flatMap((one): unknown[] => (one.status === 'rejected' ? [one.reason] : []));
    if (failures.every((one): boolean => one instanceof NameTakenError))
      await this.#recordRecovery().catch((error: unknown) => failures.push(error));
    this.#running = undefined;
    if (this.#isStopped) return;
    const [failure] = failures;
    this.#isRefused = !failures.every(isInDoubt);
    if (failure === undefined) this.#begin();
    else {
      this.#parts.log.debug('Failed to reconcile a channel with the catalog; retrying', { error: failure });
      this.#timer = this.#parts.clock.after(RETRY_MS, () => this.#begin());
    }
    this.#parts.onRoundEnd(failure);
  }

  get #owesAdoption(): boolean {
    const { access, partition } = this.#parts;
    return access.change !== undefined && !hasAdopted(access.catalog.registry, partition);
  }

  /**
   * After a loss of this partition's or the controller's data, records that every channel has skipped its lost offsets or is
   * back in the catalog.
   */
  async #recordRecovery(): Promise<void> {
    const { access, partition } = this.#parts;
    if (!this.#lostOffsets.areSkipped) await this.#lostOffsets.finish();
    if (this.#owesAdoption) await access.change?.([adoptionRecord(access.catalog.registry, partition)]);
  }

  async #reconcile(kind: ChannelKind, name: ChannelName): Promise<void> {
    const { broker, onLogReconciled } = this.#parts;
    let mustSkip = kind === 'log' && !this.#lostOffsets.areSkipped;
    for (;;) {
      const unknown = this.#unknown(kind, name);
      const step =
        unknown === undefined ? this.#nextStep(kind, name) : await this.#adopt(kind, name, unknown);
      if (step !== undefined) await broker.change(step);
      else if (!mustSkip) break;
      else {
        await this.#lostOffsets.skipIn(name);
        mustSkip = false;
      }
    }
    this.#unreconciled[kind].delete(name);
    if (kind === 'log') onLogReconciled(name);
  }

  /**
   * Returns the partition's own record of a channel that is unknown to the catalog: neither listed there, nor known to be
   * deleted.
   */
  #unknown(kind: ChannelKind, name: ChannelName): CreatedRecord | undefined {
    const { broker, access } = this.#parts;
    const made = broker.registry.get<CreatedRecord>(RECORD_KINDS[kind], name)?.value;
    if (made === undefined || made.incarnation === access.catalog.channels[kind].get(name)?.incarnation)
      return undefined;
    return wasInCatalog(access.catalog.registry, made.incarnation) ? undefined : made;
  }

  /** Puts an unknown channel back into the catalog, with its messages. Rejects until the operator has accepted the controller's loss. */
  async #adopt(kind: ChannelKind, channel: ChannelName, made: CreatedRecord): Promise<readonly Change[]> {
    const { partition, broker, access } = this.#parts;
    if (generationOf(access.catalog.registry) <= (made.generation ?? 0) || access.change === undefined)
      throw new UnknownChannelError(partition, channel);
    const place = { kind: RECORD_KINDS[kind], key: channel };
    const listed = access.catalog.channels[kind].get(channel);
    const stats = kind === 'queue' ? broker.queueStats(channel) : broker.logStats(channel);
    if (stats === undefined || (listed !== undefined && listed.partition !== partition)) {
      if (stats !== undefined && stats.bytes > 0) throw new NameTakenError(partition, channel);
      return [
        { do: `delete-${kind}`, channel },
        { do: 'remove', ...place },
      ];
    }
    const value: ChannelRecord = listed ?? {
      partition,
      incarnation: made.incarnation,
      settings: stats.settings,
      isAdopted: true,
    };
    if (listed === undefined) await access.change([{ do: 'put', ...place, value, expected: 0 }]);
    return [{ do: 'put', ...place, value: this.#created(value.incarnation) }];
  }

  #created(incarnation: string): CreatedRecord {
    const generation = generationOf(this.#parts.access.catalog.registry);
    return { incarnation, ...(generation > 0 && { generation }) };
  }

  /** The next changes that bring the channel closer to the catalog, or undefined if it matches. */
  #nextStep(kind: ChannelKind, channel: ChannelName): readonly Change[] | undefined {
    const { partition, broker, access } = this.#parts;
    const record = access.catalog.channels[kind].get(channel);
    const wanted = record?.partition === partition ? record : undefined;
    const place = { kind: RECORD_KINDS[kind], key: channel };
    const made = broker.registry.get<CreatedRecord>(place.kind, channel)?.value;
    if (made !== undefined && made.incarnation !== wanted?.incarnation) {
      return [
        { do: `delete-${kind}`, channel },
        { do: 'remove', ...place },
      ];
    }
    if (wanted === undefined) return undefined;
    const { incarnation, settings } = wanted;
    if (made === undefined) {
      return [
        { do: `create-${kind}`, channel, settings, ifMissing: true },
        { do: 'put', ...place, value: this.#created(incarnation) },
      ];
    }
    const stats = kind === 'queue' ? broker.queueStats(channel) : broker.logStats(channel);
    if (stats === undefined) return [{ do: 'remove', ...place }];
    if (areSame(stats.settings, settings)) return undefined;
    const cleared = Object.fromEntries(Object.keys(stats.settings).map((key) => [key, undefined]));
    return [{ do: `update-${kind}`, channel, settings: { ...cleared, ...settings } }];
  }
}

/** Compares settings as stored, without `undefined` values. Inherited limits may differ between brokers. */
function areSame(one: ChannelRecord['settings'], wanted: ChannelRecord['settings']): boolean {
  if ('inherited' in wanted) return true;
  return isDeepStrictEqual(JSON.parse(JSON.stringify(one)), JSON.parse(JSON.stringify(wanted)));
}
