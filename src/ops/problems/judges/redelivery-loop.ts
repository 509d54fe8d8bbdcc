import type { SampledMessage } from '../../../core/progress-types.ts';
import type { NamedConsumer } from '../../../core/waiting-types.ts';
import type { FactsByCode } from '../findings.ts';
import { Failures } from './failures.ts';
import {
  clientFailingOn,
  droppingLimitOf,
  FAILING_DELIVERIES,
  hasComeBack,
  LOOP_DELIVERIES,
  type QueueJudge,
  type QueueMoment,
} from './judge.ts';

type Facts = FactsByCode['redelivery-loop'];

interface Suspect {
  readonly first: SampledMessage;
  /** The queue's count when the message was first seen. */
  readonly acknowledged: number;
  readonly failures: Failures;
  last: SampledMessage;
  client: NamedConsumer;
}

/**
 * Follows the queue's most delivered message, and finds that it keeps coming back, with or without a delay. A loop that will end in a
 * dead-letter queue is reported only while it keeps the other messages waiting.
 */
export class RedeliveryLoop implements QueueJudge<Facts> {
  #suspect: Suspect | undefined;

  judge(moment: QueueMoment): readonly Facts[] {
    const { now, queue } = moment;
    const suspect = (this.#suspect = follow(this.#suspect, moment) ?? suspectIn(moment));
    if (suspect?.failures.isProblem(now) !== true) return [];
    const { first, last, client, failures } = suspect;
    const othersAcknowledged = queue.acknowledged - suspect.acknowledged;
    const isLimited = last.receives <= last.deliveryLimit && last.receives > first.receives;
    const droppingLimit = isLimited ? droppingLimitOf(queue, last) : undefined;
    const isEndless = !isLimited && last.deliveries >= LOOP_DELIVERIES;
    const holdsUp = othersAcknowledged === 0 && queue.ready > (last.lease === undefined ? 1 : 0);
    if (!isEndless && !holdsUp && droppingLimit === undefined) return [];
    return [
      {
        ...client,
        ...queue.namesOf(last),
        since: failures.since,
        deliveries: last.deliveries,
        waiting: queue.ready,
        othersAcknowledged,
        droppingLimit,
      },
    ];
  }
}

/** Undefined if the message has left, is with the broker, or no longer comes back while another one does. */
function follow(suspect: Suspect | undefined, moment: QueueMoment): Suspect | undefined {
  const { now, queue } = moment;
  const message = suspect && queue.find(suspect.last);
  if (suspect === undefined || message === undefined) return undefined;
  suspect.failures.note(Number(hasComeBack(suspect.last, message, moment)), now);
  suspect.last = message;
  if (!suspect.failures.goesOn(now) && (queue.mostDelivered?.deliveries ?? 0) > message.deliveries)
    return undefined;
  const client = clientFailingOn(moment, message);
  if (client !== undefined) suspect.client = client;
  return client === undefined && message.lease !== undefined ? undefined : suspect;
}

function suspectIn(moment: QueueMoment): Suspect | undefined {
  const { mostDelivered: message, acknowledged } = moment.queue;
  if (message === undefined || message.deliveries < FAILING_DELIVERIES) return undefined;
  const client = clientFailingOn(moment, message);
  return (
    client && { first: message, last: message, acknowledged, failures: new Failures(1, moment.now), client }
  );
}
