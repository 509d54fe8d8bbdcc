import { residentBytes } from '../../../base/memory/usage.ts';
import { realTime, type Timer } from '../../../base/clock.ts';
import { inSlices } from '../../../base/slices.ts';
import type { Parts } from '../parts.ts';
import type { Link } from '../sessions/link.ts';
import type { Sessions } from '../sessions/sessions.ts';
import type { Shares } from '../sessions/shares.ts';
import { matcherOf } from '../topics/filters.ts';
import { NO_BYTES } from '../wire/packets.ts';
import { DirectCopy } from './copies.ts';
import { subscriptionsFor, type Subscription } from './subscriber.ts';

const ROOT = '$SYS/';
const PREFIX = '$SYS/broker/';
/** Mosquitto's default `sys_interval`. */
const INTERVAL_MS = 10_000;
const LOAD_MINUTES = [1, 5, 15];

/**
 * Mosquitto's `$SYS/broker` topics. They go straight to connected subscribers with QoS 0, and are neither stored, traced nor routed. The
 * values are sampled only while somebody subscribes.
 */
export class SystemTopics {
  readonly #parts: Parts;
  readonly #sessions: Sessions;
  readonly #shares: Shares;
  /** The payloads of the last sample, by topic. */
  #values = new Map<string, string>();
  /** The totals of the last sample, and the moving averages of their increase per minute. */
  readonly #loads = new Map<string, { readonly total: number; readonly averages: readonly number[] }>();
  #sampledAt: number;
  #timer: Timer | undefined;

  constructor(parts: Parts, sessions: Sessions, shares: Shares) {
    this.#parts = parts;
    this.#sessions = sessions;
    this.#shares = shares;
    this.#sampledAt = realTime(parts.context.clock).now();
  }

  /** Begins the updates if a new subscription needs them, and sends the current values as retained messages to those that want them. */
  async sendTo(
    link: Link,
    all: readonly Subscription[],
    wanting: readonly Subscription[] = [],
  ): Promise<void> {
    if (!all.some(({ filter }) => filter.startsWith(ROOT))) return;
    if (this.#timer === undefined) {
      this.#values = this.#sample();
      this.#updateLater();
    }
    await inSlices(wanting, ({ filter, subscriptionIds }) => {
      if (!filter.startsWith(ROOT)) return;
      const matches = matcherOf(filter);
      for (const [topic, value] of this.#values)
        if (matches(topic) && link.mayRead(topic))
          link.sendDirect(this.#copyOf(topic, value), true, subscriptionIds);
    });
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #updateLater(): void {
    const { context, tree, warn } = this.#parts;
    this.#timer = realTime(context.clock).after(INTERVAL_MS, () => {
      this.#timer = undefined;
      if (![...this.#values.keys()].some((topic) => tree.match(topic).length > 0)) return;
      this.#updateLater();
      this.#publishChanges().catch((error: unknown) => warn("Failed to update MQTT's $SYS topics", error));
    });
  }

  async #publishChanges(): Promise<void> {
    const before = this.#values;
    this.#values = this.#sample();
    for (const [topic, value] of this.#values) {
      if (before.get(topic) === value) continue;
      const copy = this.#copyOf(topic, value);
      await inSlices(subscriptionsFor(this.#parts.tree, topic, undefined), (one) => {
        const { link } = one.subscriber;
        if (link?.mayRead(topic) === true) link.sendDirect(copy, one.retainAsPublished, one.subscriptionIds);
      });
    }
  }

  #copyOf(topic: string, value: string): DirectCopy {
    const payload = Buffer.from(value);
    return new DirectCopy({ topic, payload, qos: 0, retain: true, forwarded: NO_BYTES, expiresAt: 0 }, 0);
  }

  #sample(): Map<string, string> {
    const { context, counters, retained, traffic } = this.#parts;
    const sessions = this.#sessions.list();
    const connected = sessions.filter(({ link }) => link !== undefined).length;
    const uptimeMs = realTime(context.clock).now() - context.ports.startedAt;
    const values = {
      version: `polymq version ${context.version}`,
      uptime: `${Math.max(0, Math.floor(uptimeMs / 1000))} seconds`,
      'clients/total': sessions.length,
      'clients/connected': connected,
      'clients/active': connected,
      'clients/disconnected': sessions.length - connected,
      'clients/inactive': sessions.length - connected,
      'clients/expired': counters.expired_sessions_total,
      'subscriptions/count': sessions.reduce((sum, one) => sum + (one.subscriptions?.size ?? 0), 0),
      'shared_subscriptions/count': this.#shares.count,
      'retained messages/count': retained.count,
      'heap/current': residentBytes(),
      'messages/received': traffic.packetsReceived,
      'messages/sent': traffic.packetsSent,
      'bytes/received': traffic.bytesReceived,
      'bytes/sent': traffic.bytesSent,
      'publish/messages/received': traffic.publishesReceived,
      'publish/messages/sent': counters.delivered_messages_total,
      'publish/messages/dropped': counters.dropped_messages_total,
      'publish/bytes/received': traffic.payloadBytesReceived,
      'publish/bytes/sent': traffic.payloadBytesSent,
    };
    const loads = this.#sampleLoads({
      'messages/received': traffic.packetsReceived,
      'messages/sent': traffic.packetsSent,
      'bytes/received': traffic.bytesReceived,
      'bytes/sent': traffic.bytesSent,
      'publish/received': traffic.publishesReceived,
      'publish/sent': counters.delivered_messages_total,
      'publish/dropped': counters.dropped_messages_total,
      connections: counters.connects_total + counters.refused_connects_total,
    });
    return new Map(
      [...Object.entries(values), ...loads].map(([name, value]) => [PREFIX + name, String(value)]),
    );
  }

  /** Exponential moving averages, like a system's load average. */
  #sampleLoads(totals: Readonly<Record<string, number>>): (readonly [string, string])[] {
    const now = realTime(this.#parts.context.clock).now();
    const minutes = Math.max(now - this.#sampledAt, 1) / 60_000;
    this.#sampledAt = now;
    return Object.entries(totals).flatMap(([name, total]) => {
      const last = this.#loads.get(name);
      const rate = (total - (last?.total ?? 0)) / minutes;
      const averages = LOAD_MINUTES.map(
        (window, i) => rate + Math.exp(-minutes / window) * ((last?.averages[i] ?? 0) - rate),
      );
      this.#loads.set(name, { total, averages });
      return averages.map(
        (average, i) => [`load/${name}/${LOAD_MINUTES[i]}min`, average.toFixed(2)] as const,
      );
    });
  }
}
