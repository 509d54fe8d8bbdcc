import { DELIVERIES_COUNTED_MAX, type Holding } from '../../../core/progress-types.ts';
import type { FactsByCode } from '../findings.ts';
import { Failures } from './failures.ts';
import {
  clientFailingOn,
  clientHolding,
  droppingLimitOf,
  LOOP_DELIVERIES,
  type QueueJudge,
  type QueueMoment,
} from './judge.ts';

type Facts = FactsByCode['consumer-stalled'];

/** Finds consumers that acknowledge nothing: they keep their deliveries, or all of them come back. */
export class StalledConsumers implements QueueJudge<Facts> {
  readonly #holding = new HoldingConsumers();
  readonly #taken = new TakenLeases();
  readonly #queue = new FailingQueue();
  readonly #failing = new FailingConsumers();

  judge(moment: QueueMoment): readonly Facts[] {
    const held = [...this.#holding.judge(moment), ...this.#taken.judge(moment)];
    const ofQueue = this.#queue.judge(moment);
    const ofConsumer = this.#failing.judge(moment);
    return [...held, ...(ofQueue.length > 0 ? ofQueue : ofConsumer)];
  }
}

interface Observation {
  readonly since: number;
  readonly seenAt: number;
  /** The holder's deliveries that have ended in any way, and those that it has acknowledged. */
  readonly ended: number;
  readonly acknowledged: number;
}

/** Finds consumers that settle none of their deliveries while messages wait. A lease with a deadline ends by itself, and is then a return. */
class HoldingConsumers implements QueueJudge<Facts> {
  #byHolder: ReadonlyMap<number, Observation> | undefined;

  judge(moment: QueueMoment): readonly Facts[] {
    const { now, queue, patience } = moment;
    const byHolder = new Map<number, Observation>();
    const found: Facts[] = [];
    for (const [holder, { since, seenAt, acknowledged }] of this.#byHolder ?? [])
      if (seenAt > since && (queue.countsOf(holder) ?? queue).acknowledged > acknowledged)
        patience.noteFinished(now - since, now);
    for (const holding of queue.holdings) {
      const counts = queue.countsOf(holding.holder);
      const { acknowledged } = counts ?? queue;
      const ended =
        counts === undefined ? queue.delivered - queue.inFlight : counts.delivered - holding.count;
      const last = this.#byHolder?.get(holding.holder);
      const since = last?.ended === ended ? last.since : now;
      byHolder.set(holding.holder, { since, seenAt: now, ended, acknowledged });
      const client =
        patience.isOver(since, now) && holdsUp(holding, moment) && clientHolding(queue, holding.first);
      if (client) found.push({ ...client, cause: 'held', since, held: holding.count, waiting: queue.ready });
    }
    this.#byHolder = byHolder.size === 0 ? undefined : byHolder;
    return found;
  }
}

/** Finds consumers whose prefetch is used up by messages that an operator has moved or discarded, and that they have not settled. */
class TakenLeases implements QueueJudge<Facts> {
  #byHolder: ReadonlyMap<number, { readonly since: number; readonly delivered: number }> | undefined;

  judge({ now, queue, patience }: QueueMoment): readonly Facts[] {
    const blocked = queue.ready === 0 ? [] : queue.consumersWithTakenLeases();
    const byHolder = new Map<number, { readonly since: number; readonly delivered: number }>();
    const found: Facts[] = [];
    for (const { holder, consumer, connection, delivered, taken } of blocked) {
      if (connection === undefined || queue.holdings.some((one) => one.holder === holder)) continue;
      const last = this.#byHolder?.get(holder);
      const since = last?.delivered === delivered ? last.since : now;
      byHolder.set(holder, { since, delivered });
      if (patience.isOver(since, now))
        found.push({
          consumer,
          connection,
          cause: 'held',
          isTaken: true,
          since,
          held: taken,
          waiting: queue.ready,
        });
    }
    this.#byHolder = byHolder.size === 0 ? undefined : byHolder;
    return found;
  }
}

/** Whether messages wait for the holder: in the queue, or among its own deliveries. Celery keeps each task until the time in its `eta`. */
function holdsUp({ unpassed, last }: Holding, { queue, now }: QueueMoment): boolean {
  if (queue.ready > 0) return true;
  return unpassed > 1 && !(Date.parse(queue.attributeOf(last, 'eta') ?? '') > now);
}

/** Finds that the deliveries of several messages keep coming back, and that none is acknowledged. One such message is a redelivery loop. */
class FailingQueue implements QueueJudge<Facts> {
  #failures: Failures | undefined;
  #found: Facts | undefined;

  judge(moment: QueueMoment): readonly Facts[] {
    const { now, queue, before, returns } = moment;
    const { mostDelivered, repeated, inFlight, ready, delayed } = queue;
    const hasProgress = queue.acknowledged + queue.deadLettered !== before.acknowledged + before.deadLettered;
    if (hasProgress || ready + delayed + inFlight === 0) {
      this.#failures = this.#found = undefined;
      return [];
    }
    if (returns.count > 0)
      this.#failures = this.#failures?.note(returns.count, now) ?? new Failures(returns.count, now);
    const failures = this.#failures;
    if (failures?.isProblem(now) !== true) return [];
    const { deliveries = 0 } = mostDelivered ?? {};
    const hasSeveral = repeated > 1 || (failures.count > deliveries && deliveries < DELIVERIES_COUNTED_MAX);
    if (returns.count > 0)
      this.#found =
        hasSeveral && ready + delayed + inFlight > 1
          ? {
              ...clientFailingOn(moment, undefined),
              cause: 'failing',
              since: failures.since,
              returned: failures.count,
              held: inFlight,
              waiting: ready + delayed,
              droppingLimit: droppingLimitOf(queue, mostDelivered),
            }
          : undefined;
    return this.#found === undefined ? [] : [this.#found];
  }
}

interface FailingConsumer {
  /** Its own acknowledgements and the queue's, at its first return. */
  readonly acknowledged: number;
  readonly ofQueue: number;
  readonly failures: Failures;
}

/** Finds the consumer that returns the most and acknowledges nothing, in a queue whose other consumers succeed. */
class FailingConsumers implements QueueJudge<Facts> {
  #byHolder: Map<number, FailingConsumer> | undefined;

  judge({ now, queue, returns }: QueueMoment): readonly Facts[] {
    for (const [holder, { acknowledged }] of this.#byHolder ?? [])
      if (queue.countsOf(holder)?.acknowledged !== acknowledged) this.#byHolder?.delete(holder);
    for (const {
      consumer: { holder, acknowledged },
      count,
    } of returns.byConsumer) {
      const known = (this.#byHolder ??= new Map<number, FailingConsumer>()).get(holder);
      if (known !== undefined) known.failures.note(count, now);
      else
        this.#byHolder.set(holder, {
          acknowledged,
          ofQueue: queue.acknowledged,
          failures: new Failures(count, now),
        });
    }
    const [worst] = [...(this.#byHolder ?? [])]
      .filter(
        ([, { failures, ofQueue }]) =>
          failures.isProblem(now) && failures.count >= LOOP_DELIVERIES && queue.acknowledged > ofQueue,
      )
      .sort(([, a], [, b]) => b.failures.count - a.failures.count);
    if (worst === undefined) return [];
    const [holder, { failures, ofQueue }] = worst;
    const { consumer, connection } = queue.countsOf(holder) ?? {};
    return [
      {
        consumer,
        connection,
        cause: 'failing',
        since: failures.since,
        returned: failures.count,
        othersAcknowledged: queue.acknowledged - ofQueue,
        held: queue.inFlight,
        waiting: queue.ready + queue.delayed,
      },
    ];
  }
}
