import type { FactsByCode } from '../findings.ts';
import { GAP_MS_MAX, Patience, type SubscriberJudge, type SubscriberMoment } from './judge.ts';

type Facts = FactsByCode['consumer-stalled'];

interface Observation {
  readonly since: number;
  readonly position: number;
  lastSequence: number;
  /** When the log last got an event. */
  grewAt: number;
  isStalled: boolean;
}

/**
 * Finds a subscriber of a log that reads nothing while events keep arriving. Without new events, it may be working through what its
 * socket and its library have buffered, which the broker cannot see.
 */
export class StalledSubscriber implements SubscriberJudge<Facts> {
  readonly #patience = new Patience();
  #observation: Observation | undefined;

  judge(moment: SubscriberMoment): Facts | undefined {
    const { now, lag, subscriber } = moment;
    const observation = this.#observe(moment);
    if (observation === undefined) return undefined;
    const { since, grewAt } = observation;
    observation.isStalled ||= this.#patience.isOver(since, now) && now - grewAt <= GAP_MS_MAX;
    const { consumer, connection } = subscriber;
    return observation.isStalled
      ? { cause: 'unread', consumer, connection, since, held: 0, waiting: lag }
      : undefined;
  }

  #observe({ now, lag, log: { lastSequence }, subscriber }: SubscriberMoment): Observation | undefined {
    const position = subscriber.nextSequence - subscriber.missed;
    const earlier = this.#observation;
    if (earlier !== undefined && earlier.position !== position)
      this.#patience.noteFinished(now - earlier.since, now);
    if (lag === 0) this.#observation = undefined;
    else if (earlier?.position !== position)
      this.#observation = { since: now, position, lastSequence, grewAt: -Infinity, isStalled: false };
    else if (lastSequence > earlier.lastSequence) Object.assign(earlier, { lastSequence, grewAt: now });
    return this.#observation;
  }
}
