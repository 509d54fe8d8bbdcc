import type { GroupHead } from '../../../core/progress-types.ts';
import type { FactsByCode } from '../findings.ts';
import {
  clientHolding,
  GAP_MS_MAX,
  hasFinished,
  isFailing,
  isSpinning,
  PATIENCE_MS,
  type QueueJudge,
  type QueueMoment,
} from './judge.ts';

type Facts = FactsByCode['group-blocked'];

interface Observation {
  readonly head: GroupHead;
  readonly seenAt: number;
  /** Since when the message has been first in its group, without a renewal. */
  readonly since: number;
  /** Since when it has been in its current delivery, or has waited for the next one. */
  readonly unchangedSince: number;
  /** The end of the group's lock at that time. */
  readonly firstLockEnd: number | undefined;
  /** What was found at `seenAt`. */
  facts?: Facts | undefined;
}

/** Finds ordered groups whose first message does not get finished. */
export class BlockedGroups implements QueueJudge<Facts> {
  /** By sequence, which a message keeps in an ordered group. */
  #bySequence: ReadonlyMap<number, Observation> | undefined;

  judge(moment: QueueMoment): readonly Facts[] {
    const { now, queue, patience } = moment;
    if (queue.groupHeads.length === 0 && this.#bySequence === undefined) return [];
    const current = queue.groupHeads.map((head) => this.#observe(head, moment));
    const bySequence = new Map(current.map((one) => [one.head.message.sequence, one]));
    const between: Facts[] = [];
    for (const [sequence, last] of this.#bySequence ?? []) {
      if (bySequence.has(sequence)) continue;
      const { message } = last.head;
      const waiting = queue.find(message);
      if (waiting?.sequence === sequence) {
        if (now - last.seenAt > GAP_MS_MAX) continue;
        bySequence.set(sequence, last);
        // A failing message blocks its group between two deliveries too.
        if (last.facts?.cause === 'failing' && isFailing(waiting)) between.push(last.facts);
      } else if (last.seenAt > last.unchangedSince && message.lease?.hasDeadline === false) {
        if (hasFinished(moment, message.lease.holder)) patience.noteFinished(now - last.unchangedSince, now);
      }
    }
    this.#bySequence = bySequence.size === 0 ? undefined : bySequence;
    return [...current.flatMap((one) => (one.facts = factsOf(one, moment)) ?? []), ...between];
  }

  #observe(head: GroupHead, { now, queue, before }: QueueMoment): Observation {
    const { message, lockEndsAt } = head;
    const last = this.#bySequence?.get(message.sequence);
    const fresh = { head, seenAt: now, since: now, unchangedSince: now, firstLockEnd: lockEndsAt };
    if (last === undefined) return fresh;
    const earlier = last.head.message;
    const isUnchanged =
      earlier.deliveries === message.deliveries && earlier.lease?.holder === message.lease?.holder;
    // Renewals are counted for the whole queue. Any of them may stand for a long job, or for the delay of a retry.
    const mayBeMeant = isUnchanged
      ? queue.renewed !== before.renewed || lockEndsAt !== last.head.lockEndsAt
      : queue.renewed !== before.renewed && !isSpinning(earlier, message, now - last.seenAt);
    if (mayBeMeant && message.lease?.hasDeadline === true) return fresh;
    return isUnchanged ? { ...last, head, seenAt: now } : { ...fresh, since: last.since };
  }
}

function factsOf(observation: Observation, moment: QueueMoment): Facts | undefined {
  const { queue, groupTerm } = moment;
  const { message, waiting } = observation.head;
  const cause = causeOf(observation, moment);
  const client = cause && clientHolding(queue, message);
  if (cause === undefined || client === undefined) return undefined;
  const since = cause === 'failing' ? observation.since : observation.unchangedSince;
  return {
    ...client,
    ...queue.namesOf(message),
    cause,
    since,
    waiting,
    groupTerm,
    deliveries: message.deliveries,
  };
}

function causeOf(
  { head: { message }, since, unchangedSince, firstLockEnd = Infinity }: Observation,
  { now, patience }: QueueMoment,
): Facts['cause'] | undefined {
  if (message.lease === undefined)
    return now > firstLockEnd && patience.isOver(unchangedSince, now) ? 'locked' : undefined;
  if (!message.lease.hasDeadline && patience.isOver(unchangedSince, now)) return 'held';
  // It must have come back during the observation, or its current delivery may be the one that succeeds.
  return isFailing(message) && unchangedSince > since && now - since >= PATIENCE_MS ? 'failing' : undefined;
}
