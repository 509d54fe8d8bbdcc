import type { SendOutcome } from '../../../core/queue-types.js';
import { queueLock } from '../topology/lock-names.js';
import { delayQueueOf } from '../topology/stream-delays.js';
import type { Topology } from '../topology/topology.js';
import type { Vhost } from '../topology/vhost.js';
import type { Batch } from './batch.js';

/** All that a confirm asks of an outcome. */
export interface Taken {
  readonly ok: boolean;
}

const TAKEN: Taken = { ok: true };

/**
 * The outcomes of a batch, where what was refused because its queue was deleted meanwhile counts as taken, as in RabbitMQ: a publisher
 * who sent it again would send it again to every other queue, too.
 */
export function withoutGone(
  { topology, vhost }: { readonly topology: Topology; readonly vhost: Vhost },
  { messages, commit }: Batch,
  outcomes: readonly SendOutcome[],
): readonly Taken[] {
  if (outcomes.every(({ ok }) => ok)) return outcomes;
  // Of a transaction that was refused as a whole nothing was taken.
  if (commit !== undefined && !outcomes.some(({ ok }) => ok)) return outcomes;
  const there = new Set<string>();
  for (const { name, channel, type } of vhost.queues.values())
    if (topology.settles(queueLock(vhost, name)) === undefined)
      there.add(type === 'stream' ? delayQueueOf(channel) : channel);
  const isGone = (i: number): boolean => !there.has(messages[i]?.channel ?? '');
  return outcomes.map((outcome, i) =>
    !outcome.ok && outcome.error.kind === 'not-found' && isGone(i) ? TAKEN : outcome,
  );
}
