import type { IdSource } from '../../base/ids.ts';
import type { OpenBroker } from '../../core/broker.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import { versionConflict } from '../../core/registry/conflicts.ts';
import type { Change } from '../../core/registry/types.ts';
import { ON_CONTROLLER } from '../../core/ports/placement.ts';
import type { MemberAbout } from '../contract.ts';
import { asUnknown } from '../partitions/partition.ts';
import { blockedOf } from '../partitions/reports.ts';
import { untilAdopted } from './adoption.ts';
import type { Catalog } from './catalog.ts';
import { CatalogFollowers, type CatalogFollowersParts } from './catalog-followers.ts';
import type { Fact } from './facts.ts';
import type { Series } from './lineage.ts';
import { Placing } from './placing.ts';
import type { ChannelKind } from './records.ts';
import { channelFact, channelKindOf, factOf } from './stored-catalog.ts';
import { isChannelChange, kindOf, Translation } from './translation.ts';

/** The most batches that can wait behind an earlier change to the same channel. */
const WAITING_MAX = 100_000;
/** A lock on all names, because an alias change can alter which channel any batch refers to. */
const ALIASES = '*';

export interface CatalogLeaderParts extends CatalogFollowersParts {
  /** The controller partition's broker. */
  readonly broker: OpenBroker;
  readonly partitions: number;
  readonly controllerPrefixes: readonly string[];
  readonly ids: IdSource;
}

interface Waiting {
  readonly changes: readonly Change[];
  readonly resolve: (versions: Promise<readonly number[]>) => void;
}

/** The catalog leader: writes each batch as one journal entry, and confirms it once all nodes have it. */
export class CatalogLeader {
  readonly #parts: CatalogLeaderParts;
  readonly #catalog: Catalog;
  readonly #followers: CatalogFollowers;
  readonly #placing: Placing;
  readonly #series: Series[] = [];
  readonly #waiting: Waiting[] = [];
  /** The channel names locked by batches that are being written. */
  readonly #busy = new Set<string>();
  /** Set while the partitions put their channels back after a loss of the controller. */
  #adopting: Promise<void> | undefined;

  /** The catalog must match the broker. */
  constructor(parts: CatalogLeaderParts) {
    this.#parts = parts;
    this.#catalog = parts.catalog;
    const placing = new Placing(this.#catalog, parts.partitions, () =>
      parts.coordinator.members().flatMap(blockedOf),
    );
    this.#placing = placing;
    this.#catalog.watchChannels(({ was, is }) => {
      if (was !== undefined) placing.count(was.partition, -1);
      if (is !== undefined) placing.count(is.partition, 1);
    });
    this.#followers = new CatalogFollowers(parts, (change) => this.#write([change]));
    this.#adopting = untilAdopted(this.#catalog.registry, parts.partitions, parts.clock)?.then(() => {
      this.#adopting = undefined;
    });
  }

  /** See `Broker.change`. Errors also wait for the followers, so a lookup after `already-exists` succeeds. */
  change(changes: readonly Change[]): Promise<readonly number[]> {
    if (this.#adopting !== undefined && changes.some((change) => change.do.startsWith('create-')))
      return this.#adopting.then(() => this.change(changes));
    if (this.#waiting.length >= WAITING_MAX)
      return Promise.reject(
        new BrokerError('unavailable', 'Too many catalog changes are waiting to be written. Try again later'),
      );
    const written = new Promise<readonly number[]>((resolve) => this.#waiting.push({ changes, resolve }));
    this.#begin();
    return written.finally(() =>
      this.confirmed()?.catch((caught: unknown) => Promise.reject(asUnknown(caught))),
    );
  }

  /** See `LeaseHolders.confirmed`. */
  confirmed(): Promise<unknown> | undefined {
    return this.#followers.holders.confirmed();
  }

  about(): MemberAbout {
    return this.#followers.holders.about();
  }

  /** Call this after the last change, because the followers would miss a later one. */
  close(): Promise<void> {
    return this.#followers.close();
  }

  /** Starts waiting batches in order, up to the first that depends on a batch that is being written. */
  #begin(): void {
    const busy = this.#busy;
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      const names = this.#namesOf(next.changes);
      const isAfterAliases = names.length > 0 && busy.has(ALIASES);
      if (isAfterAliases || names.some((name) => (name === ALIASES ? busy.size > 0 : busy.has(name)))) return;
      this.#waiting.shift();
      for (const name of names) busy.add(name);
      next.resolve(
        this.#write(next.changes).finally(() => {
          for (const name of names) busy.delete(name);
          this.#begin();
        }),
      );
    }
  }

  #namesOf(changes: readonly Change[]): readonly string[] {
    return changes.flatMap((change): readonly string[] => {
      if (change.do === 'set-alias' || change.do === 'remove-alias') return [ALIASES];
      if (!isChannelChange(change)) return [];
      const at =
        'at' in change && change.at !== ON_CONTROLLER ? Object.values<ChannelName>(change.at ?? {}) : [];
      return [change.channel, ...at].map((name) => this.#catalog.resolve(name));
    });
  }

  async #write(changes: readonly Change[]): Promise<readonly number[]> {
    const { broker } = this.#parts;
    const translation = new Translation({ ...this.#parts, placing: this.#placing, series: this.#series });
    try {
      const translated = changes.map((change, i) => {
        try {
          return translation.of(change);
        } catch (error) {
          throw this.#conflictIn(changes.slice(0, i)) ?? error;
        }
      });
      const written = [...translated.filter((change) => change !== undefined), ...translation.lineage()];
      const versions = await broker.change(written).catch((error: unknown) => {
        // A queue that a failed batch created is kept if messages were moved into it meanwhile.
        this.#publish(written.filter(isChannelChange).flatMap((change) => this.#factsOf(change, 0)));
        throw error;
      });
      this.#publish(written.flatMap((change, i) => this.#factsOf(change, versions[i] ?? 0)));
      let next = 0;
      return translated.map((change, i) => {
        const version = change === undefined ? 0 : (versions[next++] ?? 0);
        return changes[i]?.do === 'put' || change?.do === 'delete-queue' ? version : 0;
      });
    } finally {
      translation.end();
    }
  }

  /**
   * Finds a version conflict among the changes before a failed change. That conflict must be the batch's error, because a
   * single broker reports the first change that fails, and callers retry only after a version conflict.
   */
  #conflictIn(changes: readonly Change[]): BrokerError | undefined {
    for (const change of changes) {
      if ((change.do !== 'put' && change.do !== 'remove') || change.expected === undefined) continue;
      const version = this.#parts.broker.registry.get(change.kind, change.key)?.version ?? 0;
      if (version !== change.expected) return versionConflict(change, version, change.expected);
    }
    return undefined;
  }

  #publish(facts: readonly Fact[]): void {
    if (facts.length === 0) return;
    this.#followers.publish(facts);
    this.#catalog.apply(facts);
  }

  #factsOf(change: Change, version: number): readonly Fact[] {
    switch (change.do) {
      case 'put':
        // Copy the value, so that later mutation by the caller does not change the catalog.
        return [factOf({ ...change, version, value: JSON.parse(JSON.stringify(change.value)) })];
      case 'remove': {
        const of = channelKindOf(change.kind);
        const { kind, key } = change;
        return [of === undefined ? { of: 'record', kind, key } : { of, key: key as ChannelName }];
      }
      case 'set-alias':
        return [{ of: 'alias', key: change.alias, is: change.channel }];
      case 'remove-alias':
        return [{ of: 'alias', key: change.alias }];
      default:
        return [this.#ownChannel(kindOf(change), this.#catalog.resolve(change.channel))];
    }
  }

  /** The current state of the controller partition's channel with this resolved name. */
  #ownChannel(of: ChannelKind, key: ChannelName): Fact {
    const { broker } = this.#parts;
    const isGroup = of === 'queue' && broker.baseOf(key) !== key;
    return isGroup ? { of, key } : channelFact(broker, of, key);
  }
}
