import { SystemClock, type Timer } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import { wildcardExpression } from '../connectors/kit/access/right-patterns.ts';
import type { ChannelPrefix, QueueFeeds } from '../connectors/kit/channel-prefixes.ts';
import type { InternalSubscriptionRecord } from '../connectors/kit/resources/route-records.ts';
import { compilePattern } from '../core/access/policy.ts';
import type { BrokerView } from '../core/broker-api.ts';
import type { ChannelName } from '../core/channel-name.ts';
import type { RegistryEntry } from '../core/registry/types.ts';
import { StorageQuotas } from '../core/storage-quotas/storage-quotas.ts';
import type { QuotasConfig } from './config/quotas.ts';
import type { NodeBus } from '../core/ports/node-bus.ts';
import {
  deadLetterQueueOf,
  ROUTE_KIND,
  INTERNAL_SUBSCRIPTION_KIND,
  type RouteRecord,
} from './routes/records.ts';
import { STORAGE_QUOTAS } from './services.ts';
import type { Setbacks } from '../core/ports/setbacks.ts';

/** How often a node asks each other one for its tallies. */
const POLL_MS = 500;
/** The log names each refusing channel once in this time, and at most this many of one quota. */
const LOG_INTERVAL_MS = 60_000;
const LOGGED_CHANNELS_MAX = 50;

/** The copies that wait for a route count for its source. */
const INTERNAL_SUBSCRIPTION_FEEDS: QueueFeeds = {
  registryKind: INTERNAL_SUBSCRIPTION_KIND,
  read({ value }, registry) {
    const { queue, route } = value as InternalSubscriptionRecord;
    const record = registry.list<RouteRecord>(ROUTE_KIND).find((one) => one.value.id === route);
    return queue && record && { queue, topics: [record.value.definition.from] };
  },
};

/** A route's dead letters count for both of its ends. */
const DEAD_LETTER_FEEDS: QueueFeeds = {
  registryKind: ROUTE_KIND,
  read({ key, value }) {
    const { from, to } = (value as RouteRecord).definition;
    return { queue: deadLetterQueueOf(key), topics: [from, to] };
  },
};

interface Parts {
  readonly prefixes: readonly ChannelPrefix[];
  /** Reads patterns as users' rights do. */
  readonly spellings: {
    expressionOf(pattern: string, access: 'read'): string | undefined;
    correct(pattern: string): string;
  };
  readonly log: Log;
  readonly setbacks: Setbacks;
}

/** Builds a node's storage quotas from the configuration, and tells them what the registry and the other nodes know. */
export class StorageQuotaHost {
  readonly quotas: StorageQuotas;
  readonly #prefixes: Parts['prefixes'];
  /** Polls are network time, which a test's clock must not hold up. */
  readonly #clock = new SystemClock();
  /** The nodes that have yet to answer. A silent one does not delay the others. */
  readonly #asked = new Set<string>();
  readonly #logged = new Map<string, { readonly until: number; readonly channels: Set<string> }>();
  #broker: BrokerView | undefined;
  #timer: Timer | undefined;

  /** Throws if a pattern would never match. */
  constructor(config: QuotasConfig['storage'], { prefixes, spellings, log, setbacks }: Parts) {
    this.#prefixes = prefixes;
    const all = config.map(({ name, channels, bytes }) => {
      const patterns = channels.map((pattern) => {
        const correct = spellings.correct(pattern);
        if (correct !== pattern)
          throw new Error(`QUOTAS_STORAGE: '${pattern}' does not name a channel. Write '${correct}'`);
        return compilePattern(spellings.expressionOf(pattern, 'read') ?? wildcardExpression(pattern));
      });
      const covers = (channel: string): boolean => patterns.some((pattern) => pattern.test(channel));
      return { name, bytesMax: bytes, usedBytes: 0, covers };
    });
    this.quotas = new StorageQuotas(all, {
      namesOf: (channel) =>
        prefixes.find(({ prefix }) => channel.startsWith(prefix))?.quotaNamesOf?.(channel) ?? [channel],
      baseOf: (channel) => this.#broker?.baseOf(channel) ?? channel,
      onRefusal: (quota, channel) => {
        setbacks.fullQuotas.note(quota, channel);
        this.#logRefusal(log, quota, channel);
      },
    });
  }

  #logRefusal(log: Log, quota: string, channel: string): void {
    const now = this.#clock.now();
    let logged = this.#logged.get(quota);
    if (logged === undefined || now >= logged.until) {
      logged = { until: now + LOG_INTERVAL_MS, channels: new Set() };
      this.#logged.set(quota, logged);
    }
    if (logged.channels.has(channel) || logged.channels.size >= LOGGED_CHANNELS_MAX) return;
    logged.channels.add(channel);
    log.warn('Refused or delayed a send that would reach a channel whose storage quota is used up', {
      setting: 'QUOTAS_STORAGE',
      quota,
      channel,
    });
  }

  follow(broker: BrokerView): void {
    this.#broker = broker;
    for (const feeds of [
      INTERNAL_SUBSCRIPTION_FEEDS,
      DEAD_LETTER_FEEDS,
      ...this.#prefixes.flatMap((one) => one.feeds ?? []),
    ])
      this.#followFeeds(broker, feeds);
  }

  #followFeeds(broker: BrokerView, feeds: QueueFeeds): void {
    const { registry } = broker;
    const queues = new Map<string, ChannelName>();
    const update = (key: string, entry: RegistryEntry | undefined): void => {
      const fed = entry && feeds.read(entry, registry);
      const queue = fed?.queue ?? queues.get(key);
      // A route's end may be an alias.
      const topics = fed?.topics.flatMap((name) => [name, broker.resolve(name as ChannelName)]);
      if (queue !== undefined) this.quotas.link(queue, topics ?? []);
      if (fed === undefined) queues.delete(key);
      else queues.set(key, fed.queue);
    };
    for (const entry of registry.list(feeds.registryKind)) update(entry.key, entry);
    registry.watch(feeds.registryKind, update);
  }

  join(bus: NodeBus): void {
    STORAGE_QUOTAS.serve(bus, () => this.quotas.report());
    this.#poll(bus);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #poll(bus: NodeBus): void {
    for (const node of bus.members())
      if (node !== bus.self && !this.#asked.has(node)) void this.#ask(bus, node);
    this.#timer = this.#clock.after(POLL_MS, () => this.#poll(bus));
  }

  async #ask(bus: NodeBus, node: string): Promise<void> {
    this.#asked.add(node);
    // Without an answer, the node's last numbers stay in use.
    const reports = await STORAGE_QUOTAS.ask(bus, node, {}).catch(() => []);
    this.#asked.delete(node);
    for (const report of reports) this.quotas.learn(report);
  }
}
