import { isDeepStrictEqual } from 'node:util';
import type { Connector, SavedResources } from '../../connectors/kit/connector.ts';
import type { OpenBroker } from '../../core/broker-types.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { LogSettings } from '../../core/log-types.ts';
import { STORE_FEATURE_KIND } from '../../core/ports/store-features.ts';
import { DEFAULT_QUEUE_SETTINGS, type QueueSettings } from '../../core/queue-types.ts';
import type { Change, RegistryEntry } from '../../core/registry/types.ts';
import { SECURITY_KINDS } from '../../core/access/resource.ts';
import { retryOnConflict } from '../../core/registry/conflicts.ts';
import { ROUTE_KIND } from '../routes/records.ts';

const ROUTE_TIME_FIELDS = new Map([[ROUTE_KIND, ['createdAt']]]);

/** A broker's resources without their messages. */
interface Resources {
  /** By kind and key. */
  readonly entries: ReadonlyMap<string, RegistryEntry>;
  readonly queues: ReadonlyMap<ChannelName, QueueSettings>;
  readonly logs: ReadonlyMap<ChannelName, LogSettings>;
  readonly aliases: ReadonlyMap<ChannelName, ChannelName>;
}

/** The resources that existed at one moment, and the way back to them. Connectors follow the registry, so they need no telling. */
export class Baseline {
  readonly #broker: OpenBroker;
  readonly #saved: Resources;
  readonly #ofConnectors: readonly SavedResources[];

  /** Give `declared` for a baseline that is taken while clients run. Their sessions and groups are then left out. */
  constructor(broker: OpenBroker, connectors: readonly Connector[], declared?: Baseline) {
    this.#broker = broker;
    this.#ofConnectors = connectors.flatMap((connector) => connector.saveResources?.() ?? []);
    const current = resourcesOf(broker);
    this.#saved = declared === undefined ? current : this.#withoutClients(current, declared.#saved);
  }

  #withoutClients(current: Resources, declared: Resources): Resources {
    const all = this.#ofConnectors;
    const entries = [...current.entries].filter(
      ([id, { kind, key }]) => declared.entries.has(id) || !all.some((one) => one.isClientEntry?.(kind, key)),
    );
    const queues = [...current.queues].filter(
      ([channel]) => declared.queues.has(channel) || !all.some((one) => one.isClientQueue?.(channel)),
    );
    return { ...current, entries: new Map(entries), queues: new Map(queues) };
  }

  /** Whether `restore` would take a channel away from its consumers. */
  cutsOff(channel: ChannelName): boolean {
    const [verdict] = this.#ofConnectors.flatMap((one) => one.cutsOff?.(channel) ?? []);
    const { queues, logs } = this.#saved;
    return (
      verdict ??
      !(queues.has(channel) || logs.has(channel) || this.#ofConnectors.some((one) => one.keeps?.(channel)))
    );
  }

  isNewEntry(kind: string, key: string): boolean {
    return !this.#saved.entries.has(`${kind} ${key}`) && this.#broker.registry.get(kind, key) !== undefined;
  }

  /** Changes only what differs, so the consumers of untouched resources stay connected. Resolves with the warnings. */
  async restore(): Promise<readonly string[]> {
    for (const saved of this.#ofConnectors) await saved.restore?.();
    // A batch is checked against the state before it, so a name must be free before another batch can use it.
    await this.#change(this.#removals(this.#saved));
    await this.#change(this.#additions(resourcesOf(this.#broker)));
    return this.#ofConnectors.flatMap((one) => one.warnings?.() ?? []);
  }

  /** Removes all resources that the store holds, except the entries that a connector keeps. */
  async removeStored(): Promise<void> {
    const queues = new Map([...this.#saved.queues].filter(([, { durable }]) => !durable));
    await this.#change(this.#removals({ entries: new Map(), queues, logs: new Map(), aliases: new Map() }));
  }

  /** After the clock has gone back: what a resource records as having happened later than `now` has happened now. */
  rewindTo(now: number): Promise<void> {
    return retryOnConflict(this.#broker, () =>
      this.#change([...this.#broker.records()].flatMap((entry) => this.#rewound(entry, now))),
    );
  }

  #rewound({ kind, key, value, version }: RegistryEntry, now: number): Change[] {
    const fields =
      ROUTE_TIME_FIELDS.get(kind) ?? this.#ofConnectors.flatMap((one) => one.timeFieldsOf?.(kind) ?? []);
    const record = value as Readonly<Record<string, unknown>>;
    const times = fields.filter((field) => Number(record[field]) > now).map((field) => [field, now] as const);
    if (times.length === 0) return [];
    return [{ do: 'put', kind, key, value: { ...record, ...Object.fromEntries(times) }, expected: version }];
  }

  async #change(changes: readonly Change[]): Promise<void> {
    if (changes.length > 0) await this.#broker.change(changes);
  }

  #removals({ entries, queues, logs, aliases }: Resources): Change[] {
    const current = resourcesOf(this.#broker);
    const changes: Change[] = [];
    const isKept = (channel: ChannelName): boolean =>
      !queues.has(channel) &&
      !aliases.has(channel) &&
      this.#ofConnectors.some((one) => one.keeps?.(channel) === true);
    for (const [id, { kind, key, value }] of current.entries)
      if (this.#revised(kind, key, { saved: entries.get(id)?.value, current: value }) === undefined)
        changes.push({ do: 'remove', kind, key });
    for (const [alias, channel] of current.aliases)
      if (aliases.get(alias) !== channel) changes.push({ do: 'remove-alias', alias });
    // An update cannot change whether a queue is durable.
    for (const [channel, { durable }] of current.queues)
      if (queues.get(channel)?.durable !== durable && !isKept(channel))
        changes.push({ do: 'delete-queue', channel });
    for (const channel of current.logs.keys())
      if (!logs.has(channel) && !isKept(channel)) changes.push({ do: 'delete-log', channel });
    return changes;
  }

  #additions(current: Resources): Change[] {
    const { entries, queues, logs, aliases } = this.#saved;
    const changes: Change[] = [];
    for (const [channel, settings] of queues) {
      const now = current.queues.get(channel);
      if (now === undefined) changes.push({ do: 'create-queue', channel, settings, ifMissing: true });
      else if (!isDeepStrictEqual(now, settings))
        changes.push({ do: 'update-queue', channel, settings: { pausedAt: undefined, ...settings } });
    }
    for (const [channel, settings] of logs) {
      const now = current.logs.get(channel);
      if (now === undefined) changes.push({ do: 'create-log', channel, settings, ifMissing: true });
      else if (!isDeepStrictEqual(now, settings))
        changes.push({ do: 'update-log', channel, settings: { pausedAt: undefined, ...settings } });
    }
    for (const [alias, channel] of aliases)
      if (!current.aliases.has(alias)) changes.push({ do: 'set-alias', alias, channel });
    for (const [id, { kind, key, value: saved }] of entries) {
      const now = current.entries.get(id)?.value;
      const value = this.#revised(kind, key, { saved, current: now });
      if (value !== undefined && !isDeepStrictEqual(value, now))
        changes.push({ do: 'put', kind, key, value });
    }
    return changes;
  }

  /** The value that a registry entry must have. Undefined: it must not exist. */
  #revised(kind: string, key: string, values: { saved: unknown; current: unknown }): unknown {
    const { current } = values;
    // A store that started on a full disk records its features after the baseline was taken.
    if (kind === STORE_FEATURE_KIND) return current;
    // A reset must not bring back a removed user, an old secret or a revoked right.
    if (SECURITY_KINDS.includes(kind)) return current;
    let { saved } = values;
    for (const one of this.#ofConnectors)
      if (one.revise !== undefined) saved = one.revise(kind, key, { saved, current });
    return saved;
  }
}

function resourcesOf(broker: OpenBroker): Resources {
  const queues = broker.queues('').flatMap((name) => broker.queueStats(name) ?? []);
  const logs = broker.logs('').flatMap((name) => broker.logStats(name) ?? []);
  return {
    entries: new Map([...broker.records()].map((entry) => [`${entry.kind} ${entry.key}`, entry])),
    // Settings that were read from a store lack their undefined fields, and an update would then leave those alone.
    queues: new Map(
      queues.map(({ channel, settings }) => [channel, { ...DEFAULT_QUEUE_SETTINGS, ...settings }]),
    ),
    logs: new Map(logs.map(({ channel, settings }) => [channel, settings])),
    aliases: new Map(broker.aliases().map(({ alias, channel }) => [alias, channel])),
  };
}
