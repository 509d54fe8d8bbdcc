import type { IdSource } from '../../base/ids.ts';
import { channelName, type ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import { DEFAULT_LOG_SETTINGS, INHERITED_LOG_SETTINGS, type LogSettings } from '../../core/log-types.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import { ON_CONTROLLER, type ChannelTarget } from '../../core/ports/placement.ts';
import { DEFAULT_QUEUE_SETTINGS, type QueueSettings } from '../../core/queue-types.ts';
import type { Change } from '../../core/registry/types.ts';
import type { Catalog } from './catalog.ts';
import { chooseSeries, deletionRecord, wasInCatalog, type Series } from './lineage.ts';
import type { Placing } from './placing.ts';
import { RECORD_KINDS, type ChannelKind, type ChannelRecord } from './records.ts';

export type ChannelChange = Extract<Change, { channel: ChannelName }> & { do: `${string}-${ChannelKind}` };
type Creation = Extract<Change, { do: 'create-queue' | 'create-log' }>;

export function isChannelChange(change: Change): change is ChannelChange {
  return change.do.endsWith('-queue') || change.do.endsWith('-log');
}

export function kindOf(change: ChannelChange): ChannelKind {
  return change.do.endsWith('-queue') ? 'queue' : 'log';
}

export interface TranslationParts {
  readonly catalog: Catalog;
  readonly placing: Placing;
  readonly series: Series[];
  /** New channels with these prefixes go to the controller partition. */
  readonly controllerPrefixes: readonly string[];
  readonly ids: IdSource;
}

/**
 * Translates a batch of changes for the controller's journal. A change to a channel on another partition
 * becomes a write of its record. As in the core, each change is checked against the state before the batch.
 */
export class Translation {
  readonly #parts: TranslationParts;
  /** The partitions of the channels that this batch creates. */
  readonly #made = { queue: new Map<ChannelName, number>(), log: new Map<ChannelName, number>() };
  readonly #deleted = new Set<string>();
  #series: Series | undefined;

  constructor(parts: TranslationParts) {
    this.#parts = parts;
  }

  /** Translates one change, or returns undefined if it needs no write. Throws as `Broker.change` does. */
  of(change: Change): Change | undefined {
    if (change.do === 'set-alias') this.#checkAlias(change.alias);
    if (!isChannelChange(change)) return change;
    const kind = kindOf(change);
    const name = this.#parts.catalog.resolve(change.channel);
    const known = this.#parts.catalog.channels[kind].get(name);
    if (change.do === 'create-queue' || change.do === 'create-log') {
      if (known === undefined) return this.#create(change, kind, name);
      if (known.isAdopted === true) {
        const { partition, incarnation } = known;
        const settings = change.settings === undefined ? known.settings : settingsOf(change);
        return {
          do: 'put',
          kind: RECORD_KINDS[kind],
          key: name,
          value: { partition, incarnation, settings },
        };
      }
      if (change.ifMissing === true) return undefined;
      throw new BrokerError('already-exists', `Channel '${change.channel}' already exists`);
    }
    if (known === undefined || known.partition === CONTROLLER) return change;
    // Refuse `ifEmpty` for a channel on another partition. Its leader accepts messages until it learns of the deletion, so a
    // check here could lose messages.
    if ((change.do === 'delete-queue' || change.do === 'delete-log') && change.ifEmpty === true)
      throw new BrokerError(
        'precondition',
        `Cannot delete ${kind} '${change.channel}' with if-empty: it is on another partition, where emptiness cannot be checked atomically`,
      );
    const place = { kind: RECORD_KINDS[kind], key: name };
    if (change.do === 'delete-queue' || change.do === 'delete-log') {
      this.#deleted.add(known.incarnation);
      return { do: 'remove', ...place };
    }
    return { do: 'put', ...place, value: { ...known, settings: updated(known, change.settings) } };
  }

  /** The records by which a partition can later tell that a channel of this batch was deleted. */
  lineage(): readonly Change[] {
    const { registry } = this.#parts.catalog;
    const records: Change[] = [...this.#deleted]
      .filter((one) => !wasInCatalog(registry, one))
      .map(deletionRecord);
    if (this.#series !== undefined) records.push(this.#series.record());
    return records;
  }

  /** Releases the batch's provisional channel counts once it is written or rejected. */
  end(): void {
    if (this.#series !== undefined) this.#series.batches--;
    for (const partition of [...this.#made.queue.values(), ...this.#made.log.values()])
      this.#parts.placing.count(partition, -1);
  }

  #create(change: Creation, kind: ChannelKind, name: ChannelName): Change | undefined {
    if (this.#made[kind].has(name)) return undefined;
    const { placing, controllerPrefixes } = this.#parts;
    const settings = settingsOf(change);
    // A non-durable queue stays on the controller: it would be lost whenever its partition moved.
    const isInMemory = 'durable' in settings && !settings.durable;
    const at =
      isInMemory || (change.isSpread !== true && controllerPrefixes.some((prefix) => name.startsWith(prefix)))
        ? ON_CONTROLLER
        : change.at;
    const partition = at === undefined ? placing.choose(channelName(name)) : this.#partitionOf(at);
    this.#made[kind].set(channelName(name), partition);
    placing.count(partition, 1);
    if (partition === CONTROLLER) return change;
    const value: ChannelRecord = { partition, incarnation: this.#nextIncarnation(), settings };
    return { do: 'put', kind: RECORD_KINDS[kind], key: name, value };
  }

  #nextIncarnation(): string {
    if (this.#series === undefined) {
      this.#series = chooseSeries(this.#parts.series, this.#parts.ids);
      this.#series.batches++;
    }
    return this.#series.nextIncarnation();
  }

  #partitionOf(target: ChannelTarget): number {
    if (target === ON_CONTROLLER) return CONTROLLER;
    const { catalog } = this.#parts;
    const made =
      'queue' in target
        ? this.#made.queue.get(catalog.resolve(target.queue))
        : this.#made.log.get(catalog.resolve(target.log));
    return made ?? catalog.partitionOf(target);
  }

  /** Checks for a name clash here, because the core knows only the controller's own channels. */
  #checkAlias(alias: ChannelName): void {
    const { catalog } = this.#parts;
    if (catalog.baseOf(alias) !== undefined || catalog.channels.log.has(alias))
      throw new BrokerError(
        'precondition',
        `Cannot create alias '${alias}': a channel already uses that name`,
      );
  }
}

function settingsOf(change: Creation): QueueSettings | LogSettings {
  return change.do === 'create-queue'
    ? { ...DEFAULT_QUEUE_SETTINGS, ...change.settings }
    : { ...DEFAULT_LOG_SETTINGS, ...(change.settings ?? INHERITED_LOG_SETTINGS) };
}

function updated({ settings }: ChannelRecord, partial: object): QueueSettings | LogSettings {
  if ('durable' in settings) return { ...settings, ...partial, durable: settings.durable };
  return { ...(settings.inherited === true ? DEFAULT_LOG_SETTINGS : settings), ...partial };
}
