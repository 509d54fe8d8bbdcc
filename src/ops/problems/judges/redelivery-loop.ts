import { DELIVERIES_COUNTED_MAX, type SampledMessage } from '../../../core/progress-types.ts';
import type { NamedConsumer } from '../../../core/waiting-types.ts';
import type { FactsByCode } from '../findings.ts';
import {
  clientHolding,
  FAILING_DELIVERIES,
  isSpinning,
  LOOP_DELIVERIES,
  PATIENCE_MS,
  type QueueJudge,
  type QueueMoment,
} from './judge.ts';

type Facts = FactsByCode['redelivery-loop'];

interface Suspect {
  readonly since: number;
  readonly first: SampledMessage;
  readonly renewed: number;
  last: SampledMessage;
  returnedAt: number;
  client: NamedConsumer;
}

/** Follows the queue's most delivered message, and finds that it keeps coming back and that no delivery limit will end that. */
export class RedeliveryLoop implements QueueJudge<Facts> {
  #suspect: Suspect | undefined;

  judge(moment: QueueMoment): readonly Facts[] {
    const { now, queue } = moment;
    const suspect = (this.#suspect = follow(this.#suspect, moment) ?? suspectIn(moment));
    if (suspect === undefined) return [];
    const { since, first, last, returnedAt, client } = suspect;
    if (last.deliveries < LOOP_DELIVERIES || returnedAt === since || now - since < PATIENCE_MS) return [];
    const isLimited = last.receives <= last.deliveryLimit && last.receives > first.receives;
    if (isLimited || (queue.renewed !== suspect.renewed && !isSpinning(first, last, now - since))) return [];
    return [{ ...client, ...queue.namesOf(last), since, deliveries: last.deliveries, waiting: queue.ready }];
  }
}

/** Undefined if the message has left, waits for a retry, or no longer comes back. */
function follow(suspect: Suspect | undefined, { now, queue, before }: QueueMoment): Suspect | undefined {
  const message = suspect && queue.find(suspect.last);
  if (suspect === undefined || message === undefined || message.wasPostponed) return undefined;
  const hasReturned =
    message.deliveries > suspect.last.deliveries ||
    (message.deliveries === DELIVERIES_COUNTED_MAX && queue.delivered !== before.delivered);
  if (hasReturned) suspect.returnedAt = now;
  // A lease with a deadline may be longer than any patience, and the message comes back at its end.
  if (now - suspect.returnedAt > PATIENCE_MS && message.lease?.hasDeadline !== true) return undefined;
  suspect.last = message;
  if (message.lease === undefined) return suspect;
  const client = clientHolding(queue, message);
  return client && Object.assign(suspect, { client });
}

function suspectIn({ now, queue }: QueueMoment): Suspect | undefined {
  const { mostDelivered: message, renewed } = queue;
  if (message === undefined || message.deliveries < FAILING_DELIVERIES) return undefined;
  const client = clientHolding(queue, message);
  return client && { since: now, first: message, renewed, last: message, returnedAt: now, client };
}
