import { IS_PROBLEM, type DropReason } from '../../../core/drop-reasons.ts';
import type { NotedDrop } from '../../../core/ports/setbacks.ts';
import type { FactsByCode } from '../findings.ts';
import {
  PATIENCE_MS,
  type NodeJudge,
  type NodeMoment,
  type Placed,
  type PartitionJudge,
  type PartitionMoment,
  type QueueJudge,
  type QueueMoment,
  type SubscriberJudge,
  type SubscriberMoment,
} from './judge.ts';

type Facts = FactsByCode['messages-dropped'];

/** Most pairs of a place and a reason outside queues that a node follows. Further ones are not reported. */
const PLACES_MAX = 100;

/** Drops that are less than `PATIENCE_MS` apart. */
interface Run {
  readonly since: number;
  readonly lastAt: number;
  readonly count: number;
}

/** Undefined once the run is over. */
function extended(run: Run | undefined, added: number, now: number): Run | undefined {
  const current = run !== undefined && now - run.lastAt < PATIENCE_MS ? run : undefined;
  return added > 0
    ? { since: current?.since ?? now, lastAt: now, count: (current?.count ?? 0) + added }
    : current;
}

/** Finds the messages that a queue has dropped lately, by their reason. */
export class QueueDrops implements QueueJudge<Facts> {
  #runs: Map<DropReason, Run> | undefined;

  judge({ now, queue, before }: QueueMoment): readonly Facts[] {
    const isBehind = queue.ready > 0 && queue.acknowledged !== before.acknowledged;
    const found: Facts[] = [];
    for (const [reason, total] of queue.dropped ?? []) {
      // A message that the queue has refused was never in it, and belongs to `senders-refused`.
      const isRefusal = reason === 'queue-full' && queue.lastRefusal !== before.lastRefusal;
      const counts =
        !isRefusal && (IS_PROBLEM[reason] === 'always' || (IS_PROBLEM[reason] === 'behind' && isBehind));
      const run = extended(
        this.#runs?.get(reason),
        counts ? total - (before.dropped?.get(reason) ?? 0) : 0,
        now,
      );
      if (run === undefined) continue;
      (this.#runs ??= new Map()).set(reason, run);
      found.push({ reason, count: run.count, since: run.since, waiting: queue.ready });
    }
    return found;
  }
}

/** Finds records that a partition has deleted before its reader finished them. */
export class PartitionDrops implements PartitionJudge<Facts> {
  #start = Infinity;
  #run: Run | undefined;

  async judge({ now, log, lag, partition: assigned }: PartitionMoment): Promise<Facts | undefined> {
    const { topic, partition, offset, finished } = assigned;
    const start = log.firstSequence - 1;
    const passed = start - Math.max(offset + finished, this.#start);
    this.#start = start;
    // A reader that has finished everything may still be one offset behind, at a transaction's marker.
    const run = (this.#run = extended(this.#run, passed > 1 ? passed : 0, now));
    return (
      run && {
        reason: 'log-retention',
        place: { topic, partition },
        count: run.count,
        since: run.since,
        waiting: lag,
      }
    );
  }
}

/** Finds events that a log has deleted before a connected subscriber read them. */
export class SubscriberDrops implements SubscriberJudge<Facts> {
  #missed: number | undefined;
  #run: Run | undefined;

  judge({ now, lag, subscriber: { consumer, connection, missed } }: SubscriberMoment): Facts | undefined {
    const run = (this.#run = extended(this.#run, missed - (this.#missed ?? missed), now));
    this.#missed = missed;
    return (
      run && {
        reason: 'log-retention',
        consumer,
        connection,
        count: run.count,
        since: run.since,
        waiting: lag,
      }
    );
  }
}

/** Finds the drops that no sample of a user's queue shows: in topics, buses, logs, live channels and the broker's own queues. */
export class OtherDrops implements NodeJudge<Facts> {
  readonly #runs = new Map<string, Run & { readonly drop: NotedDrop }>();

  judge({ now, drops, failingTargets }: NodeMoment): readonly Placed<Facts>[] {
    for (const [key, run] of this.#runs) if (extended(run, 0, now) === undefined) this.#runs.delete(key);
    const namesSubscriber = [...drops.values()].some(({ subscriber }) => subscriber !== undefined);
    const dropping = new Set(
      failingTargets.flatMap(({ place, dropped }) => (dropped > 0 ? place.channel : [])),
    );
    for (const [key, drop] of drops) {
      // `delivery-failing` counts these, and names their target.
      if (drop.reason === 'delivery-failed' && drop.place !== undefined && dropping.has(drop.place.channel))
        continue;
      // MQTT notes a slow subscriber at its connection, and counts the same drop again without the name.
      if (namesSubscriber && drop.reason === 'slow-subscriber' && drop.subscriber === undefined) continue;
      const known = this.#runs.get(key);
      const run = extended(known, drop.count, now);
      if (run !== undefined && (known !== undefined || this.#runs.size < PLACES_MAX))
        this.#runs.set(key, { ...run, drop });
    }
    return [...this.#runs.values()]
      .filter(({ drop, since, lastAt }) => !mayFollowRestart(drop) || lastAt - since >= PATIENCE_MS)
      .map(({ drop: { place, reason, subscriber, detail }, since, count }) => ({
        place,
        facts: { reason, count, since, consumer: subscriber, outside: { channel: place?.channel, detail } },
      }));
  }
}

/** A node's stop can cost unconfirmed publishes, and the live messages that were on their way to it. So these count only if they go on. */
function mayFollowRestart({ reason, place }: NotedDrop): boolean {
  const isLive = place !== undefined && place.kind !== 'queue' && place.kind !== 'log';
  return reason === 'not-stored' || (reason === 'delivery-failed' && isLive);
}
