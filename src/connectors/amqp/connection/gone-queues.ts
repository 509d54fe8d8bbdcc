import type { Clock } from '../../../base/clock.js';
import type { SendOutcome } from '../../../core/queue-types.js';
import { queueLock } from '../topology/lock-names.js';
import { delayQueueOf } from '../topology/stream-delays.js';
import type { Batch } from './batch.js';
import { dropCopy, QUEUE_DELETED } from './dropped-copies.js';
import type { RefusalHost } from './refused-publishes.js';

/** The part of a send outcome that a confirm needs. */
export interface Taken {
  readonly ok: boolean;
}

const TAKEN: Taken = { ok: true };

/**
 * Returns the outcomes of a batch, counting a message whose queue was deleted meanwhile as
 * accepted. RabbitMQ does the same, because a publisher that retried after a nack would duplicate
 * the message in every other queue.
 */
export function withoutGone(
  { topology, vhost, events, clock }: RefusalHost & { readonly clock: Clock },
  { messages, commit }: Batch,
  outcomes: readonly SendOutcome[],
): readonly Taken[] {
  if (outcomes.every(({ ok }) => ok)) return outcomes;
  // A transaction that was refused as a whole stored nothing, so it stays refused.
  if (commit !== undefined && !outcomes.some(({ ok }) => ok)) return outcomes;
  const there = new Set<string>();
  if (vhost.outlet !== undefined) there.add(vhost.outlet.queue.channel);
  for (const { name, channel, type } of vhost.queues.values())
    if (topology.settles(queueLock(vhost, name)) === undefined)
      there.add(type === 'stream' ? delayQueueOf(channel) : channel);
  const isGone = (i: number): boolean => !there.has(messages[i]?.channel ?? '');
  return outcomes.map((outcome, i) => {
    if (outcome.ok || outcome.error.kind !== 'not-found' || !isGone(i)) return outcome;
    const copy = messages[i];
    if (copy?.provenance?.isKept === true) dropCopy({ events, clock }, copy, QUEUE_DELETED);
    else events.countRefusedCopy(outcome.error);
    return TAKEN;
  });
}
