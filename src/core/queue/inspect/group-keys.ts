import type { CoreContext } from '../../core-context.ts';
import type { KeySample } from '../../group-types.ts';
import { messageIn } from '../reports/reporting.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import { groupKeyIn } from '../state/keyed-groups.ts';
import { lastSlotsOf } from '../state/slot-list.ts';

/** One sample looks at this many messages in flight, and at as many ready ones of each list. */
const KEYS_SAMPLED_MAX = 100;
const HAS_KEY: KeySample = { hasKey: true, keyless: [] };

/** See `QueueGroups.sampleKeys`. It reads nothing from the disk, and sorts nothing. */
export function sampleKeys(core: CoreContext, queue: GroupedQueue, keylessUpTo: number): KeySample {
  const { queues } = core;
  const sorted = queue.keyed?.isOutdated === false ? queue.keyed.byKey : undefined;
  const ungrouped = sorted?.get(null);
  if ((sorted?.size ?? 0) > (ungrouped === undefined ? 0 : 1)) return HAS_KEY;
  const slots = queue.inFlight.sample(KEYS_SAMPLED_MAX);
  for (const list of [...queue.base.lists, ...(ungrouped?.lists ?? [])])
    slots.push(...lastSlotsOf(queues.table, list, KEYS_SAMPLED_MAX));
  const keyless: number[] = [];
  for (const slot of slots) {
    const sequence = queues.table.sequence(slot);
    if (sequence > keylessUpTo && queues.queueOf(slot) !== ungrouped) {
      const message = messageIn(core, slot);
      if (message === undefined) continue;
      if (groupKeyIn(core, queue, message) !== null) return HAS_KEY;
    }
    keyless.push(sequence);
  }
  return { hasKey: false, keyless };
}
