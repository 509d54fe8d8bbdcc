import { realTime, type Clock, type Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { inSlices } from '../../base/slices.ts';
import type { Connector } from '../../connectors/kit/connector.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { MessageEvents } from '../../core/ports/observer.ts';
import type { Placement } from '../../core/ports/placement.ts';
import type { QueueStats, StateQueueTest } from '../../core/queue-stats-types.ts';
import {
  addSamples,
  EMPTY_SAMPLE,
  roundRate,
  Series,
  type Point,
  type Rates,
  type Sample,
} from './series.ts';

const HISTORY_LIMITS = {
  /** The time between samples, for each `channelsPerInterval` queues and logs. That bounds the share of the CPU. */
  intervalMs: 5_000,
  channelsPerInterval: 25_000,
  /** Points in a resource's history. */
  pointsMax: 120,
  /** Stored samples of all resources. Beyond it, no resource's history gets longer. */
  samplesMax: 100_000,
  /** Histories of resources without a channel, such as MQTT topics. Beyond it, those that have been silent longest are dropped. */
  othersMax: 10_000,
} as const;

export interface HistoryParts {
  readonly broker: Broker;
  readonly placement: Placement;
  readonly connectors: readonly Connector[];
  readonly routes?: Pick<Connector, 'takePublishCounts'>;
  readonly events?: Pick<MessageEvents, 'viewOf'>;
  readonly holdsState?: StateQueueTest;
  /** Gets the stats of each queue that this node leads, in every round. */
  readonly onQueue?: (stats: QueueStats) => void;
  /** Message time. */
  readonly clock: Clock;
  readonly log: Log;
}

/** One pass over all resources. */
interface Round {
  readonly number: number;
  readonly at: number;
  /** Since the round before. Undefined for a round that only reads the counters' starting values. */
  readonly seconds: number | undefined;
  /** False for the round after a reset, in which the queues are still being emptied. */
  readonly records: boolean;
  readonly rates: Map<string, Rates>;
  /** The sums of the publish rates of this node's batch logs, by the log that they are parts of. */
  readonly partRates: Map<ChannelName, number>;
  total: Sample;
  channels: number;
}

/**
 * Recent depths, ages and rates of the resources on this node. A resource's key is `queue:CHANNEL`, `log:CHANNEL`, `parts:CHANNEL` for
 * a topic with partitions, or `KIND:ID` for one without a channel.
 * Samples are taken at multiples of the interval, so those of several nodes can be added.
 */
export class History {
  intervalMs: number = HISTORY_LIMITS.intervalMs;
  /** The latest rates of the resources that have any, by key. */
  rates: ReadonlyMap<string, Rates> = new Map();
  readonly #parts: HistoryParts;
  readonly #series = {
    queue: new Map<string, Series>(),
    log: new Map<string, Series>(),
    other: new Map<string, Series>(),
  };
  #total = new Series();
  /** The times of the rounds, in real time and in message time. */
  #times: { readonly at: number; readonly messageTime: number }[] = [];
  #samples = 0;
  #rounds = 0;
  /** The count of live messages in the last round. */
  #livePublished = 0;
  #timer: Timer | undefined;

  constructor(parts: HistoryParts) {
    this.#parts = parts;
  }

  /** Resolves when the first samples are taken. */
  start(): Promise<void> {
    return this.#run(0, true);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#rounds++;
  }

  /** Starts again as if the broker were empty. */
  clear(): void {
    this.stop();
    for (const series of Object.values(this.#series)) series.clear();
    this.#total = new Series();
    this.#times = [];
    this.#samples = 0;
    this.rates = new Map();
    void this.#run(0, false);
  }

  pointsOf(key: string): readonly Point[] {
    const series = this.#find(key);
    const times = this.#times.filter(({ at }) => at >= (series?.knownSince ?? 0));
    return times.map((time) => pointOf(time, series?.sampleAt(time.at) ?? EMPTY_SAMPLE));
  }

  /** The sums over all channels, or over the queues and logs that `includes` accepts. Live traffic is not kept by channel. */
  async totalPoints(
    includes?: (kind: 'queue' | 'log', channel: ChannelName) => boolean,
  ): Promise<readonly Point[]> {
    const sums = this.#times.map((time) => ({
      time,
      sample: includes ? EMPTY_SAMPLE : this.#total.sampleAt(time.at),
    }));
    for (const kind of ['queue', 'log'] as const)
      await inSlices(includes ? this.#series[kind] : [], ([name, series]) => {
        if (series.size === 0 || includes?.(kind, name as ChannelName) !== true) return;
        for (const sum of sums) sum.sample = addToTotal(sum.sample, kind, series.sampleAt(sum.time.at));
      });
    return sums.map(({ time, sample }) => pointOf(time, sample));
  }

  /** How many messages a queue held some time ago, or when the history began. */
  depthBefore(key: string, ms: number): number {
    const time = Math.max(realTime(this.#parts.clock).now() - ms, this.#times[0]?.at ?? 0);
    const { ready, delayed, inFlight } = this.#find(key)?.sampleAt(time) ?? EMPTY_SAMPLE;
    return ready + delayed + inFlight;
  }

  #find(key: string): Series | undefined {
    const group = key.slice(0, key.indexOf(':'));
    return group === 'queue' || group === 'log'
      ? this.#series[group].get(key.slice(group.length + 1))
      : this.#series.other.get(key);
  }

  /** Takes one round of samples, and schedules the next. */
  async #run(due: number, records: boolean): Promise<void> {
    const { clock, log } = this.#parts;
    const real = realTime(clock);
    const at = Math.max(due, Math.floor(real.now() / HISTORY_LIMITS.intervalMs) * HISTORY_LIMITS.intervalMs);
    const last = this.#times.at(-1);
    const seconds = last && (at - last.at) / 1000;
    const round = {
      number: ++this.#rounds,
      at,
      seconds,
      records,
      rates: new Map<string, Rates>(),
      partRates: new Map<ChannelName, number>(),
      total: EMPTY_SAMPLE,
      channels: 0,
    };
    await this.#sample(round).catch((error: unknown) =>
      log.warn('Failed to sample the history of resources', { error }),
    );
    if (round.number !== this.#rounds) return;
    this.rates = round.rates;
    this.#times = [...this.#times, { at, messageTime: clock.now() }].slice(-HISTORY_LIMITS.pointsMax);
    this.#total.record(at, round.total, this.#times[0]?.at ?? 0, true);
    this.intervalMs =
      HISTORY_LIMITS.intervalMs * Math.max(1, Math.ceil(round.channels / HISTORY_LIMITS.channelsPerInterval));
    const next = at - (at % this.intervalMs) + this.intervalMs;
    this.#timer = real.after(next - real.now(), () => void this.#run(next, true));
  }

  async #sample(round: Round): Promise<void> {
    const { broker, connectors, routes = {} } = this.#parts;
    // A round that was stopped or cleared runs to its end without any effect.
    const each = <T>(items: Iterable<T>, sample: (item: T) => void): Promise<void> =>
      inSlices(items, (item) => {
        if (round.number === this.#rounds) sample(item);
      });
    await each(broker.channelNames('queue'), (name) => this.#sampleQueue(round, name));
    await each(broker.channelNames('log'), (name) => this.#sampleLog(round, name));
    await each([broker.live.stats()], ({ published }) => {
      const unstored = connectors.reduce((sum, one) => sum + (one.takeUnstoredCount?.() ?? 0), 0);
      const liveRate = roundRate(rateOf(round, published, this.#livePublished) + rateOf(round, unstored));
      if (round.records) round.total = { ...round.total, liveRate };
      this.#livePublished = published;
    });
    await each(round.partRates, ([name, inRate]) => {
      const key = `parts:${name}`;
      this.#record(round, this.#open('other', key), key, { ...EMPTY_SAMPLE, inRate: roundRate(inRate) });
    });
    for (const connector of [...connectors, routes]) {
      await each(connector.takePublishCounts?.() ?? [], ({ kind, id, count }) => {
        const key = `${kind}:${id}`;
        this.#record(round, this.#open('other', key), key, { ...EMPTY_SAMPLE, inRate: rateOf(round, count) });
      });
    }
    // What was not sampled is a channel that has gone, or a topic without publishes.
    for (const [group, all] of Object.entries(this.#series)) {
      await each(all, ([name, series]) => {
        if (series.round === round.number) return;
        if (group === 'other' && all.size <= HISTORY_LIMITS.othersMax) {
          this.#record(round, series, name, EMPTY_SAMPLE);
          if (series.size > 0) return;
        }
        this.#samples -= series.size;
        all.delete(name);
      });
    }
  }

  #sampleQueue(round: Round, name: ChannelName): void {
    const { broker, placement } = this.#parts;
    round.channels++;
    const stats = !placement.owns({ queue: name }) ? undefined : broker.queueStats(name, true);
    if (stats?.channel !== name || this.#parts.holdsState?.(stats) === true) return;
    this.#parts.onQueue?.(stats);
    const { ready, delayed, inFlight, acknowledged, deadLettered } = stats;
    const arrived = stats.sent + (stats.movedIn ?? 0);
    const isUnused = ready + delayed + inFlight + arrived + acknowledged + deadLettered === 0;
    if (isUnused && !this.#series.queue.has(name)) return;
    const series = this.#open('queue', name);
    const sample = {
      ...EMPTY_SAMPLE,
      ready,
      delayed,
      inFlight,
      oldestEnqueuedAt: stats.activity?.oldestEnqueuedAt ?? 0,
      inRate: rateOf(round, arrived, series.arrived),
      outRate: rateOf(round, acknowledged, series.acknowledged),
      deadLetterRate: rateOf(round, deadLettered, series.deadLettered),
    };
    Object.assign(series, { arrived, acknowledged, deadLettered });
    this.#record(round, series, `queue:${name}`, sample);
    if (round.records) round.total = addToTotal(round.total, 'queue', sample);
  }

  #sampleLog(round: Round, name: ChannelName): void {
    const { broker, placement, events } = this.#parts;
    round.channels++;
    if (!placement.owns({ log: name })) return;
    const {
      lastSequence = 0,
      committedRecords: arrived = lastSequence,
      settings,
    } = broker.logStats(name) ?? {};
    // Sequences do not start again when a partition moves to this node.
    const hasMoved = placement.isPartitioned && !this.#series.log.has(name);
    const series = this.#open('log', name);
    const inRate = hasMoved ? 0 : rateOf(round, arrived, series.arrived);
    series.arrived = arrived;
    if (settings?.batchFormat !== undefined && inRate > 0) {
      const whole = settings.partOf ?? name;
      round.partRates.set(whole, (round.partRates.get(whole) ?? 0) + inRate);
    }
    // A topic's messages are counted in the queues of its subscriptions.
    const logRate = inRate > 0 && events?.viewOf(name).hasTopics === true ? 0 : inRate;
    const sample = { ...EMPTY_SAMPLE, inRate, logRate };
    this.#record(round, series, `log:${name}`, sample);
    if (round.records) round.total = addToTotal(round.total, 'log', sample);
  }

  #open(group: 'queue' | 'log' | 'other', name: string): Series {
    const all = this.#series[group];
    const series = all.get(name) ?? new Series();
    // That keeps them in the order of their last use.
    if (group === 'other') all.delete(name);
    all.set(name, series);
    return series;
  }

  #record(round: Round, series: Series, key: string, sample: Sample): void {
    series.round = round.number;
    if (!round.records) return;
    const { size } = series;
    series.record(round.at, sample, this.#times[0]?.at ?? 0, this.#samples < HISTORY_LIMITS.samplesMax);
    this.#samples += series.size - size;
    const { inRate, outRate, deadLetterRate } = sample;
    if (inRate + outRate + deadLetterRate > 0) round.rates.set(key, { inRate, outRate, deadLetterRate });
  }
}

/** A total's `inRate` is that of the queues alone, so that it can be compared with their `outRate`. */
function addToTotal(total: Sample, kind: 'queue' | 'log', sample: Sample): Sample {
  return addSamples(total, kind === 'queue' ? sample : { ...sample, inRate: 0 });
}

/** A counter that has fallen belongs to a channel that was created again. */
function rateOf({ seconds }: Round, count: number, before = 0): number {
  return seconds === undefined ? 0 : roundRate((count < before ? count : count - before) / seconds);
}

function pointOf(
  { at, messageTime }: { readonly at: number; readonly messageTime: number },
  { oldestEnqueuedAt, ...sample }: Sample,
): Point {
  return {
    at,
    ...sample,
    oldestAgeMs: oldestEnqueuedAt === 0 ? 0 : Math.max(0, messageTime - oldestEnqueuedAt),
  };
}
