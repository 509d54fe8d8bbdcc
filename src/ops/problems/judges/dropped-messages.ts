import type { DropReason } from '../../../core/drop-reasons.js';
import type { FactsByCode } from '../findings.js';
import {
  PATIENCE_MS,
  type PartitionJudge,
  type PartitionMoment,
  type QueueJudge,
  type QueueMoment,
  type SubscriberJudge,
  type SubscriberMoment,
} from './judge.js';

type Facts = FactsByCode['messages-dropped'];

/**
 * When a drop from a queue is a problem. Somebody has asked for those that never are. A time to live is meant to drop what nobody
 * wants, so it counts only where consumers are working through a backlog.
 */
const IS_PROBLEM: Readonly<Record<DropReason, 'always' | 'behind' | 'never'>> = {
  unrouted: 'never',
  filtered: 'never',
  transformed: 'never',
  duplicate: 'never',
  aborted: 'never',
  expired: 'behind',
  retention: 'always',
  'log-retention': 'never',
  compacted: 'never',
  overflow: 'always',
  'queue-full': 'always',
  rejected: 'never',
  'delivery-limit': 'always',
  purged: 'never',
  deleted: 'never',
  'inactive-subscriber': 'never',
  'access-denied': 'never',
  'target-missing': 'always',
  'dead-letter-unrouted': 'always',
  undeliverable: 'always',
  'delivery-failed': 'always',
  'slow-subscriber': 'always',
  loop: 'always',
  'not-stored': 'always',
  damaged: 'always',
};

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
      const counts = IS_PROBLEM[reason] === 'always' || (IS_PROBLEM[reason] === 'behind' && isBehind);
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
