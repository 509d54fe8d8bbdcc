import type { GroupHead } from '../../../core/progress-types.ts';
import type { NamedConsumer } from '../../../core/waiting-types.ts';
import type { FactsByCode } from '../findings.ts';
import { Failures } from './failures.ts';
import {
  clientFailingOn,
  clientHolding,
  FAILING_DELIVERIES,
  GAP_MS_MAX,
  hasComeBack,
  type QueueJudge,
  type QueueMoment,
} from './judge.ts';

type Facts = FactsByCode['group-blocked'];

interface Observation {
  readonly head: GroupHead;
  readonly seenAt: number;
  /** Since when the message has been in its current delivery, or has waited for the next one. */
  readonly unchangedSince: number;
  /** The end of the group's lock at that time. */
  readonly firstLockEnd: number | undefined;
  /** The queue's count when the message was first seen. */
  readonly acknowledged: number;
  readonly failures: Failures;
  /** Who has had the message last. Undefined if that is the broker. */
  readonly client: NamedConsumer | undefined;
}

/** Finds ordered groups whose first message does not get finished. */
export class BlockedGroups implements QueueJudge<Facts> {
  /** By sequence, which a message keeps in an ordered group. */
  #bySequence: ReadonlyMap<number, Observation> | undefined;

  judge(moment: QueueMoment): readonly Facts[] {
    const { now, queue, before, patience } = moment;
    if (queue.groupHeads.length === 0 && this.#bySequence === undefined) return [];
    const bySequence = new Map(
      queue.groupHeads.map((head) => [head.message.sequence, this.#observe(head, moment)]),
    );
    for (const [sequence, last] of this.#bySequence ?? []) {
      if (bySequence.has(sequence)) continue;
      const { message } = last.head;
      const waiting = queue.find(message);
      if (waiting?.sequence === sequence) {
        // A failing message blocks its group between two deliveries too.
        const head = { ...last.head, message: waiting, lockEndsAt: undefined };
        if (now - last.seenAt <= GAP_MS_MAX)
          bySequence.set(sequence, { ...this.#observe(head, moment), seenAt: last.seenAt });
      } else if (
        last.seenAt > last.unchangedSince &&
        message.lease?.hasDeadline === false &&
        queue.acknowledged > before.acknowledged
      )
        patience.noteFinished(now - last.unchangedSince, now);
    }
    this.#bySequence = bySequence.size === 0 ? undefined : bySequence;
    return [...bySequence.values()].flatMap((one) => factsOf(one, moment) ?? []);
  }

  #observe(head: GroupHead, moment: QueueMoment): Observation {
    const { now, queue } = moment;
    const { message, lockEndsAt } = head;
    const last = this.#bySequence?.get(message.sequence);
    const client =
      message.lease !== undefined || lockEndsAt !== undefined
        ? clientHolding(queue, message)
        : (last?.client ?? clientFailingOn(moment, message));
    const changed = { head, client, seenAt: now, unchangedSince: now, firstLockEnd: lockEndsAt };
    if (last === undefined)
      return { ...changed, acknowledged: queue.acknowledged, failures: new Failures(1, now) };
    const earlier = last.head.message;
    const isBack = hasComeBack(earlier, message, moment);
    last.failures.note(Number(isBack), now);
    const isUnchanged = !isBack && earlier.lease?.holder === message.lease?.holder;
    return isUnchanged ? { ...last, head, client, seenAt: now } : { ...last, ...changed };
  }
}

function factsOf(observation: Observation, moment: QueueMoment): Facts | undefined {
  const { queue, groupTerm } = moment;
  const {
    head: { message, waiting },
    client,
    failures,
    unchangedSince,
    acknowledged,
  } = observation;
  const cause = causeOf(observation, moment);
  if (cause === undefined || client === undefined) return undefined;
  return {
    ...client,
    ...queue.namesOf(message),
    cause,
    since: cause === 'failing' ? failures.since : unchangedSince,
    waiting,
    groupTerm,
    deliveries: message.deliveries,
    othersAcknowledged: queue.acknowledged - acknowledged,
  };
}

function causeOf(
  { head: { message }, failures, unchangedSince, firstLockEnd = Infinity }: Observation,
  { now, patience }: QueueMoment,
): Facts['cause'] | undefined {
  if (message.deliveries >= FAILING_DELIVERIES && failures.isProblem(now)) return 'failing';
  if (!patience.isOver(unchangedSince, now)) return undefined;
  if (message.lease === undefined) return now > firstLockEnd ? 'locked' : undefined;
  return message.lease.hasDeadline ? undefined : 'held';
}
