import type { MessagePolicy, OutgoingMessage } from '../../message.ts';
import type { QueueSettings } from '../../queue-types.ts';
import type { EnqueueRecord } from '../../records/records.ts';
import { storedFirstReceive } from '../dead-letter/earlier-deliveries.ts';
import { endOfLife } from '../state/bounds.ts';
import { levelOf, REQUEUED_LEVEL } from '../state/priority-levels.ts';

/** The delay, expiry, level and delivery limit with which a message enters a queue. */
export type ArrivalTerms = Pick<
  EnqueueRecord,
  'delayedTo' | 'expiresAt' | 'priority' | 'maxReceiveCount' | 'maxReceiveQueue'
>;

/** A queue or message group, in this partition or in another. */
export interface ArrivalTarget {
  readonly isOrdered: boolean;
  readonly groupedQueue: { readonly settings: QueueSettings };
}

/** What a message asks of its queue. */
export type ArrivalRequest = Pick<OutgoingMessage, 'policy' | 'priority'>;

/** The times that a moved message brings from its former queue, in Unix ms. */
export interface KeptTimes {
  /** 0 = none. */
  readonly expiresAt?: number | undefined;
  /**
   * The time of the first delivery. Only a dead letter keeps it. It is stored in place of `maxReceiveQueue`, because a dead
   * letter has no delivery limit of its own.
   */
  readonly firstReceivedAt?: number | undefined;
}

/** Shared terms for each priority level. Most messages have no delay, expiry or limit, and then need no object of their own. */
const LEVEL_ONLY: readonly ArrivalTerms[] = Array.from({ length: 256 }, (_, priority) => ({
  delayedTo: 0,
  expiresAt: 0,
  priority,
  maxReceiveCount: 0,
  maxReceiveQueue: '',
}));

/** Applies a queue's settings to a message that enters it at `now`. Every way into a queue stores this result as it is (ADR-0099). */
export function arrivalTerms(
  target: ArrivalTarget,
  { policy, priority }: ArrivalRequest,
  now: number,
  kept: KeptTimes | undefined,
): ArrivalTerms {
  const { settings } = target.groupedQueue;
  const delayMs = policy === undefined ? 0 : delayIn(target, policy, now);
  const isCounted = delayMs > 0 && policy?.dueAt !== undefined && settings.ordering?.countsDelayed === true;
  const level = isCounted ? REQUEUED_LEVEL : levelOf(settings, priority);
  const livesFrom = isCounted ? now : now + delayMs;
  const keptExpiry = kept?.expiresAt ?? 0;
  const ownTtlMs = keptExpiry > 0 ? keptExpiry - livesFrom : policy?.expirationMs;
  const expiresAt = endOfLife(livesFrom, ownTtlMs, settings.messageTtlMs);
  const maxReceiveCount = policy?.maxReceiveCount ?? 0;
  const maxReceiveQueue =
    kept?.firstReceivedAt === undefined
      ? (policy?.maxReceiveQueue ?? '')
      : storedFirstReceive(kept.firstReceivedAt);
  const isPlain = delayMs <= 0 && expiresAt === 0 && maxReceiveCount === 0 && maxReceiveQueue === '';
  const shared = isPlain ? LEVEL_ONLY[level] : undefined;
  const delayedTo = delayMs > 0 ? now + delayMs : 0;
  return shared ?? { delayedTo, expiresAt, priority: level, maxReceiveCount, maxReceiveQueue };
}

function delayIn(target: ArrivalTarget, { dueAt, delayMs = 0 }: MessagePolicy, now: number): number {
  const askedMs = dueAt === undefined ? delayMs : Math.max(0, dueAt - now);
  if (askedMs <= 0 || !target.isOrdered) return askedMs;
  return Math.min(askedMs, target.groupedQueue.settings.orderedDelayMsMax ?? askedMs);
}
