import type { Clock } from '../base/clock.ts';
import type { MetricSample } from '../base/duration-histogram.ts';
import { inSlices } from '../base/slices.ts';
import type { MetricFamily } from '../connectors/kit/connector.ts';
import type { Broker } from '../core/broker-api.ts';
import type { BrokerStats } from '../core/broker.ts';
import { COUNTED_EVENTS, type CountedEvent } from '../core/queue/state/counted-events.ts';
import type { QueueStats, StateQueueTest } from '../core/queue-stats-types.ts';
import type { MetricSet } from './metric-set.ts';

/** Only this many queues, the longest, get gauges of their depth. The totals cover all queues. */
export const QUEUES_WITH_GAUGES_MAX = 200;
/** Only this many queues, those that most need attention, get the series that alerts use. */
export const QUEUES_WITH_ALERT_SERIES_MAX = 1_000;

const STATES = ['ready', 'delayed', 'inFlight'] as const;
/** The events that have a series for each queue. */
const QUEUE_EVENTS = ['sent', 'delivered', 'acknowledged', 'returned'] as const;
const SUMMED = [...STATES, ...COUNTED_EVENTS, 'bytes', 'consumers', 'waiters'] as const;

export interface QueueSources {
  readonly broker: Pick<Broker, 'channelNames' | 'queueStats' | 'logStats'>;
  readonly stats: () => BrokerStats;
  readonly holdsState?: StateQueueTest;
  /** Message time. */
  readonly clock: Pick<Clock, 'now'>;
}

/** Keeps the queues with the highest scores. Of two with the same score, the one whose name sorts first wins. */
class TopQueues {
  readonly #max: number;
  readonly #score: (stats: QueueStats) => number;
  #kept: QueueStats[] = [];
  /** The last of a full list. */
  #cutoff: QueueStats | undefined;

  constructor(max: number, score: (stats: QueueStats) => number) {
    this.#max = max;
    this.#score = score;
  }

  offer(stats: QueueStats): void {
    if (this.#cutoff !== undefined && this.#compare(stats, this.#cutoff) > 0) return;
    if (this.#kept.push(stats) === 2 * this.#max) this.#trim();
  }

  /** A queue that was deleted and created again during the scan was offered twice, but is listed once. */
  list(): readonly QueueStats[] {
    this.#trim();
    return [...new Map(this.#kept.map((stats) => [stats.channel, stats])).values()];
  }

  #trim(): void {
    this.#kept = this.#kept.sort((a, b) => this.#compare(a, b)).slice(0, this.#max);
    this.#cutoff = this.#kept[this.#max - 1];
  }

  #compare(a: QueueStats, b: QueueStats): number {
    return this.#score(b) - this.#score(a) || (a.channel < b.channel ? -1 : 1);
  }
}

/** What one scrape keeps of all queues. Apart from the pauses, its size does not depend on their number. */
class QueueSummary {
  count = 0;
  readonly sums = Object.fromEntries(SUMMED.map((key) => [key, 0])) as Record<
    (typeof SUMMED)[number],
    number
  >;
  readonly longest = new TopQueues(QUEUES_WITH_GAUGES_MAX, (one) => one.ready + one.delayed + one.inFlight);
  readonly oldest = new TopQueues(
    QUEUES_WITH_ALERT_SERIES_MAX,
    (one) => -(oldestEnqueuedAt(one) ?? Number.MAX_SAFE_INTEGER),
  );
  /** Queues with a dead-letter policy come before others, so that their counters exist before the first dead letter. */
  readonly deadLettering = new TopQueues(
    QUEUES_WITH_ALERT_SERIES_MAX,
    (one) => 2 * one.deadLettered + Number(one.settings.deadLetter !== undefined),
  );

  readonly busiest = new TopQueues(QUEUES_WITH_ALERT_SERIES_MAX, (one) => arrived(one) + one.delivered);
  readonly dropping = new TopQueues(QUEUES_WITH_ALERT_SERIES_MAX, (one) =>
    dropSamples(one).reduce((sum, { value }) => sum + value, 0),
  );

  /** The queues and logs that an operator has paused, with the times at which that was done. */
  readonly #paused = new Map<string, number>();

  #logDeadLetters: (readonly [string, number])[] = [];

  addLogs(partitions: BrokerStats['logDeadLetters'] = []): void {
    const counts = partitions.flatMap((byLog) => [...byLog]);
    for (const [, count] of counts) this.sums.deadLettered += count;
    this.#logDeadLetters = counts.sort((a, b) => b[1] - a[1]).slice(0, QUEUES_WITH_ALERT_SERIES_MAX);
  }

  /** A queue and a log of the same name share one series. */
  deadLetterSamples(): MetricSample[] {
    const counts = new Map(this.#logDeadLetters);
    for (const { channel, deadLettered } of this.deadLettering.list())
      counts.set(channel, (counts.get(channel) ?? 0) + deadLettered);
    return Array.from(counts, ([queue, value]) => ({ labels: { queue }, value }));
  }

  addPause(channel: string, pausedAt: number | undefined): void {
    if (pausedAt !== undefined) this.#paused.set(channel, pausedAt);
  }

  /** A queue and a log of the same name share one series. */
  pauseSamples(): MetricSample[] {
    const longest = [...this.#paused].sort((a, b) => a[1] - b[1]).slice(0, QUEUES_WITH_ALERT_SERIES_MAX);
    return longest.map(([queue]) => ({ labels: { queue }, value: 1 }));
  }

  add(stats: QueueStats): void {
    this.count++;
    for (const key of SUMMED) this.sums[key] += stats[key] ?? 0;
    this.longest.offer(stats);
    this.oldest.offer(stats);
    this.deadLettering.offer(stats);
    this.busiest.offer(stats);
    this.addPause(stats.channel, stats.settings.pausedAt);
    if (stats.activity?.dropped !== undefined) this.dropping.offer(stats);
  }
}

/** The metrics that need a look at every queue. */
export class QueueMetrics {
  readonly #sources: QueueSources;
  readonly #startedAt: number;
  /** Each event's count over existing and deleted queues. */
  readonly #events = new Map<CountedEvent, number>();
  #summary = new QueueSummary();

  constructor(metrics: MetricSet, sources: QueueSources) {
    this.#sources = sources;
    this.#startedAt = sources.clock.now();
    this.#register(metrics);
  }

  /** Reads all queues, and lets other work run in between. Call it before the metrics are rendered, one call at a time. */
  async scan(): Promise<void> {
    const { broker, stats: brokerStats, holdsState } = this.#sources;
    const summary = new QueueSummary();
    const deletedBefore = { ...brokerStats().deletedQueueEvents };
    await inSlices(broker.channelNames('queue'), (name) => {
      const stats = broker.queueStats(name, true);
      if (stats !== undefined && holdsState?.(stats) !== true) summary.add(stats);
    });
    await inSlices(broker.channelNames('log'), (name) =>
      summary.addPause(name, broker.logStats(name)?.settings.pausedAt),
    );
    const { deletedQueueEvents: deletedAfter, logDeadLetters } = brokerStats();
    summary.addLogs(logDeadLetters);
    // A queue that was deleted during the scan may or may not be in the sums, so the total is known only within bounds. Staying as
    // close as possible to the last total counts no event twice, and does not look like a hand-over.
    for (const event of COUNTED_EVENTS) {
      const atLeast = summary.sums[event] + (deletedBefore[event] ?? 0);
      const atMost = summary.sums[event] + (deletedAfter?.[event] ?? 0);
      this.#events.set(event, Math.min(atMost, Math.max(atLeast, this.#events.get(event) ?? 0)));
    }
    this.#summary = summary;
  }

  /** The series for alerts. A queue's counter starts again at 0 when the queue is recreated or moves to another node. */
  families(): readonly MetricFamily[] {
    const now = this.#sources.clock.now();
    const secondsSince = (at: number): number => Math.max(0, now - at) / 1000;
    const oldest = this.#summary.oldest.list();
    const ofOldest = `for the ${QUEUES_WITH_ALERT_SERIES_MAX} queues with the oldest messages`;
    return [
      {
        name: 'polymq_queue_oldest_message_age_seconds',
        help: `Age in seconds of the oldest ready or in-flight message (0 if there is none), ${ofOldest}.`,
        type: 'gauge',
        samples: byQueue(oldest, (one) => secondsSince(oldestEnqueuedAt(one) ?? now)),
      },
      {
        name: 'polymq_queue_consumers',
        help: `Number of consumers and waiting receives, ${ofOldest}.`,
        type: 'gauge',
        samples: byQueue(oldest, receivers),
      },
      {
        name: 'polymq_queue_idle_seconds',
        help: `Seconds since the last receive or the node's start (0 while a consumer is attached), ${ofOldest}.`,
        type: 'gauge',
        samples: byQueue(oldest, (one) =>
          receivers(one) > 0 ? 0 : secondsSince(Math.max(this.#startedAt, one.activity?.lastReceiveAt ?? 0)),
        ),
      },
      {
        name: 'polymq_queue_paused',
        help: `1 for each queue or stream (label queue) and each consumer group (label group) that an operator has paused, for the ${QUEUES_WITH_ALERT_SERIES_MAX} longest pauses of each.`,
        type: 'gauge',
        samples: this.#summary.pauseSamples(),
      },
      {
        name: 'polymq_queue_dead_letters_total',
        help: `Messages that left a queue or a topic partition as dead letters, for the ${QUEUES_WITH_ALERT_SERIES_MAX} of each with the most.`,
        type: 'counter',
        samples: this.#summary.deadLetterSamples(),
      },
      {
        name: 'polymq_queue_message_events_total',
        help: `Messages that were sent or moved to a queue, and its deliveries, acknowledgements and returns, for the ${QUEUES_WITH_ALERT_SERIES_MAX} busiest queues.`,
        type: 'counter',
        samples: this.#summary.busiest.list().flatMap(eventSamples),
      },
      {
        name: 'polymq_queue_dropped_total',
        help: `Messages that a queue discarded or refused, by reason, for the ${QUEUES_WITH_ALERT_SERIES_MAX} queues with the most.`,
        type: 'counter',
        samples: this.#summary.dropping.list().flatMap(dropSamples),
      },
    ];
  }

  #register(metrics: MetricSet): void {
    const sum = (key: (typeof SUMMED)[number]): number => this.#summary.sums[key];
    const byEvent = (read: (event: CountedEvent) => number): MetricSample[] =>
      COUNTED_EVENTS.map((event) => ({ labels: { event: snake(event) }, value: read(event) }));
    metrics.gauge(
      'queues',
      'Number of queues. A queue with message groups counts once.',
      () => this.#summary.count,
    );
    metrics.gauge('messages', 'Number of messages in all queues, by state.', () =>
      STATES.map((state) => ({ labels: { state: snake(state) }, value: sum(state) })),
    );
    metrics.gauge('messages_bytes', 'Total size in bytes of the messages in all queues.', () => sum('bytes'));
    metrics.counter(
      'message_events_total',
      'Queue messages that were sent, delivered, acknowledged, returned, expired or dead-lettered, and the dead letters of share groups.',
      () => byEvent((event) => this.#events.get(event) ?? 0),
    );
    metrics.gauge('consumers', 'Number of consumers on all queues.', () => sum('consumers'));
    metrics.gauge('long_polls', 'Number of receive requests that are waiting for a message.', () =>
      sum('waiters'),
    );
    const help = `Number of messages in each of the ${QUEUES_WITH_GAUGES_MAX} longest queues, by state.`;
    metrics.gauge('queue_messages', help, () =>
      this.#summary.longest.list().flatMap((stats) =>
        STATES.map((state) => ({
          labels: { queue: stats.channel, state: snake(state) },
          value: stats[state],
        })),
      ),
    );
  }
}

function oldestEnqueuedAt({ activity }: QueueStats): number | undefined {
  return activity?.oldestEnqueuedAt === 0 ? undefined : activity?.oldestEnqueuedAt;
}

function arrived({ sent, movedIn = 0 }: QueueStats): number {
  return sent + movedIn;
}

function eventSamples(stats: QueueStats): MetricSample[] {
  return QUEUE_EVENTS.flatMap((event) => {
    const value = event === 'sent' ? arrived(stats) : stats[event];
    return value === undefined ? [] : { labels: { queue: stats.channel, event }, value };
  });
}

function dropSamples({ channel: queue, activity }: QueueStats): MetricSample[] {
  return Object.entries(activity?.dropped ?? {}).map(([reason, value]) => ({
    labels: { queue, reason },
    value,
  }));
}

function receivers({ consumers, waiters }: QueueStats): number {
  return consumers + waiters;
}

function byQueue(queues: readonly QueueStats[], read: (stats: QueueStats) => number): MetricSample[] {
  return queues.map((stats) => ({ labels: { queue: stats.channel }, value: read(stats) }));
}

function snake(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}
