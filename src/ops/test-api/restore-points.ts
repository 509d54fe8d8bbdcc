import { realSleep } from '../../base/within.ts';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import { RESET_POINTS } from '../../connectors/kit/strict-points.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { inSlices } from '../../base/slices.ts';
import { routingOf } from '../resources/view.ts';
import { Baseline } from './baseline.ts';
import { RESET_PATIENCE_MS, type ResetParts } from './reset-parts.ts';

const POINT = RESET_POINTS['reset-under-client'];
const POLL_MS = 10;
/** Beyond this many, a new set-up replaces the latest. */
const SET_UPS_MAX = 16;

/** The resources at the first reset that found consumers on `channels`. */
interface SetUp {
  readonly baseline: Baseline;
  readonly channels: readonly ChannelName[];
}

/**
 * Chooses what a full reset returns to. An application creates its resources once, and the broker cannot tell which of them it will send
 * to. So when a new consumer needs one that is not declared, all that exist then are kept for as long as it runs.
 */
export class RestorePoints {
  readonly #parts: ResetParts;
  readonly #declared: Baseline;
  #setUps: SetUp[] = [];
  /** These had consumers at the last full reset, so what has been bound to them since then belongs to a test. */
  #served: ReadonlySet<ChannelName> = new Set();

  constructor(parts: ResetParts, declared: Baseline) {
    this.#parts = parts;
    this.#declared = declared;
  }

  get current(): Baseline {
    return this.#setUps.at(-1)?.baseline ?? this.#declared;
  }

  /** Call it before each full reset. Resolves with the warnings. */
  async update(): Promise<readonly string[]> {
    const { broker, clock, connectors, faults, strict } = this.#parts;
    const since = clock.real.now();
    if (!strict.enforces(POINT)) {
      const running = faults.consumers.channels(since);
      const harmed = await this.#harmedAmong(running);
      this.#served = new Set([...running].filter((channel) => !harmed.includes(channel)));
      return harmed.map((channel) => strict.hit(POINT, channel, describeHarm(channel)));
    }
    await this.#dropAbandoned(since);
    const seen = faults.consumers.channels(0);
    const harmed = await this.#harmedAmong(seen);
    const channels: ChannelName[] = [];
    for (const channel of harmed) {
      const patienceMs = faults.consumers.isRegular(channel)
        ? RESET_PATIENCE_MS.consumer
        : RESET_PATIENCE_MS.unknownPoller;
      if (await this.#isConsumed([channel], since, patienceMs)) channels.push(channel);
    }
    if (channels.length > 0) {
      const replaced = this.#setUps.splice(SET_UPS_MAX - 1).flatMap((one) => one.channels);
      const baseline = new Baseline(broker, connectors, this.#declared);
      this.#setUps.push({ baseline, channels: [...channels, ...replaced] });
    }
    const kept = this.#setUps.flatMap((one) => one.channels);
    const polled = [...seen].filter((channel) => faults.consumers.isRegular(channel));
    this.#served = new Set(
      [...faults.consumers.channels(since), ...polled, ...kept].filter(
        (channel) => kept.includes(channel) || !harmed.includes(channel),
      ),
    );
    return [];
  }

  /** Drops the latest set-ups while they have no consumer, or would bring back a queue that went with its consumer. */
  async #dropAbandoned(since: number): Promise<void> {
    // During an outage, no client can show that it is running.
    if (this.#parts.faults.outage.mode !== undefined) return;
    for (const { channels } of this.#setUps.toReversed()) {
      const isWhole = channels.every(
        (channel) => this.#exists(channel) || this.#parts.faults.consumers.isCutOff(channel),
      );
      if (isWhole && (await this.#isConsumed(channels, since, RESET_PATIENCE_MS.consumer))) return;
      this.#setUps.pop();
      this.#served = new Set(this.#setUps.flatMap((one) => one.channels));
    }
  }

  async #isConsumed(channels: readonly ChannelName[], since: number, patienceMs: number): Promise<boolean> {
    const { clock, faults } = this.#parts;
    for (;;) {
      const running = faults.consumers.channels(since);
      if (channels.some((channel) => running.has(channel))) return true;
      if (clock.real.now() >= since + patienceMs) return false;
      await realSleep(clock, POLL_MS);
    }
  }

  #exists(channel: ChannelName): boolean {
    const { broker } = this.#parts;
    return (broker.queueStats(channel) ?? broker.logStats(channel)) !== undefined;
  }

  /** The channels with new consumers that the reset would remove, or cut off from a source. */
  async #harmedAmong(channels: ReadonlySet<ChannelName>): Promise<readonly ChannelName[]> {
    const fresh = [...channels].filter((channel) => !this.#served.has(channel) && this.#exists(channel));
    if (fresh.length === 0) return [];
    const manager = await this.#parts.openResources();
    const feeders = await readFeeders(manager);
    return fresh.filter((channel) => {
      if (this.current.cutsOff(channel)) return true;
      const resource = manager.find(channel);
      const needed = new Map<string, Key>(resource && [[nameKey(resource), resource]]);
      for (const name of needed.keys())
        for (const key of feeders.get(name) ?? []) needed.set(nameKey(key), key);
      return [...needed.values()].some(({ kind, id }) => {
        const { registryKind } = manager.collection(kind);
        if (registryKind !== undefined) return this.current.isNewEntry(registryKind, id);
        const feeder = manager.collection(kind).get(id);
        return feeder?.role === 'queue' && this.current.cutsOff(feeder.channel);
      });
    });
  }
}

type Key = Pick<Resource, 'kind' | 'id'>;

function nameKey({ kind, id }: Key): string {
  return `${kind} ${id}`;
}

/** For each resource, those that pass messages straight to it. */
async function readFeeders(manager: ResourceManager): Promise<ReadonlyMap<string, readonly Key[]>> {
  const feeders = new Map<string, Key[]>();
  const connect = (from: Key, to: Key): void => {
    feeders.getOrInsert(nameKey(to), []).push(from);
  };
  for (const kind of manager.kinds)
    await inSlices([...manager.collection(kind).list('')], (resource) => {
      for (const link of routingOf(resource).links)
        if (link.relation === 'source') connect(link, resource);
        else connect(resource, link);
    });
  return feeders;
}

function describeHarm(channel: ChannelName): string {
  return `The reset has removed ${channel}, or what feeds it, although it has a running consumer. Declare these resources, or reset with keepResources.`;
}
