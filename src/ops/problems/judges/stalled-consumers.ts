import type { Holding } from '../../../core/progress-types.ts';
import type { FactsByCode } from '../findings.ts';
import {
  clientHolding,
  GAP_MS_MAX,
  hasFinished,
  isFailing,
  PATIENCE_MS,
  type QueueJudge,
  type QueueMoment,
} from './judge.ts';

type Facts = FactsByCode['consumer-stalled'];

interface Observation {
  readonly since: number;
  readonly seenAt: number;
  readonly holding: Holding;
}

/**
 * Finds consumers that settle nothing while messages wait. A lease with a deadline is within its queue's settings, so there it takes
 * deliveries that fail again and again.
 */
export class StalledConsumers implements QueueJudge<Facts> {
  #byHolder: ReadonlyMap<number, Observation> | undefined;
  #failingSince: number | undefined;
  #failedAt = 0;

  judge(moment: QueueMoment): readonly Facts[] {
    const held = this.#judgeHoldings(moment);
    const failing = this.#judgeFailures(moment);
    return held.length > 0 || failing === undefined ? held : [failing];
  }

  #judgeHoldings(moment: QueueMoment): Facts[] {
    const { now, queue, patience } = moment;
    const byHolder = new Map<number, Observation>();
    for (const holding of queue.holdings) {
      const last = this.#byHolder?.get(holding.holder);
      const since = last !== undefined && hasSettledNone(last.holding, holding) ? last.since : now;
      byHolder.set(holding.holder, { since, seenAt: now, holding });
    }
    for (const [holder, { since, seenAt }] of this.#byHolder ?? [])
      if (seenAt > since && byHolder.get(holder)?.since !== since && hasFinished(moment, holder))
        patience.noteFinished(now - since, now);
    this.#byHolder = byHolder.size === 0 ? undefined : byHolder;
    const found: Facts[] = [];
    for (const { since, holding } of byHolder.values()) {
      // One message that nothing waits for cannot be told from a long job.
      if (!patience.isOver(since, now) || holding.count + queue.ready < 2) continue;
      const client = clientHolding(queue, holding.first);
      if (client !== undefined)
        found.push({ ...client, cause: 'held', since, held: holding.count, waiting: queue.ready });
    }
    return found;
  }

  #judgeFailures({ now, queue, before }: QueueMoment): Facts | undefined {
    const { mostDelivered: message, ready, inFlight } = queue;
    const hasProgress =
      queue.acknowledged + queue.deadLettered + queue.renewed !==
      before.acknowledged + before.deadLettered + before.renewed;
    const isSuspect = message !== undefined && isFailing(message);
    if (hasProgress || (!isSuspect && now - this.#failedAt > GAP_MS_MAX)) this.#failingSince = undefined;
    if (!isSuspect || hasProgress) return undefined;
    this.#failedAt = now;
    const since = (this.#failingSince ??= now);
    const client = now - since >= PATIENCE_MS && ready + inFlight > 1 && clientHolding(queue, message);
    return client ? { ...client, cause: 'failing', since, held: inFlight, waiting: ready } : undefined;
  }
}

/** The holder has its first delivery still, and has at most got further ones. */
function hasSettledNone(before: Holding, now: Holding): boolean {
  if (now.first.sequence !== before.first.sequence || now.first.deliveries !== before.first.deliveries)
    return false;
  return now.count === before.count
    ? now.sequenceSum === before.sequenceSum
    : now.count > before.count && now.lastSequence > before.lastSequence;
}
