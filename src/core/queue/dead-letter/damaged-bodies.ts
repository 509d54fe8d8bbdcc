import type { CoreContext } from '../../core-context.ts';
import { MessageView } from '../../message-codec.ts';
import type { DamagedBytes, Position } from '../../ports/journal.ts';
import { Effects } from '../state/effects.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import { State } from '../state/message-table.ts';
import { placeOf } from '../reports/reporting.ts';

/*
 * What happens to a message whose stored bytes are damaged: it is taken out of its queue or log, logged and counted. The
 * journal has kept a copy of the bytes by then. An event keeps its sequence number, with a length of 0, which no message has.
 */

/** A longer id is assumed to be damaged and is truncated in the log. */
const LOGGED_ID_CHARS_MAX = 256;

/** Removes a message that nothing else is using: the caller has picked it, or the broker is stopped. */
export function setAsidePicked(core: CoreContext, slot: number, damage: DamagedBytes): void {
  const { queues } = core;
  const queue = queues.byId.get(queues.table.queue(slot));
  if (queue === undefined) {
    queues.discardPicked(slot);
    return;
  }
  if (queues.table.state(slot) === State.groupState) {
    setAsideState(core, queue.groupedQueue, slot, damage);
    return;
  }
  const sequence = queues.table.sequence(slot);
  core.events.drop('damaged', () => {
    const resource = placeOf(core, queue)?.resource;
    const messageId = queues.tracked.at(slot)?.id ?? '';
    const reason = `its stored bytes are damaged: ${damage.reason}`;
    return resource && { at: core.clock.now(), resource, messageId, queueSlot: slot, reason };
  });
  new Effects(core.pipeline).remove(queue.groupedQueue, [sequence]);
  queues.remove(queue, slot);
  reportDamage(core, { queue: queue.name, sequence }, damage);
}

function setAsideState(
  core: CoreContext,
  groupedQueue: GroupedQueue,
  slot: number,
  damage: DamagedBytes,
): void {
  const { groupStates } = core.queues;
  for (const [group, stored] of groupStates.of(groupedQueue)) {
    if (stored !== slot) continue;
    new Effects(core.pipeline).removeState(groupedQueue, group);
    groupStates.remove(groupedQueue, group);
    reportDamage(core, { stateOfGroup: group }, damage);
  }
}

/** Removes a group's state or a message that is waiting in its queue, unless it has moved on since its body was read from `position`. */
export function setAsideWaiting(
  core: CoreContext,
  slot: number,
  position: Position,
  damage: DamagedBytes,
): void {
  const { table } = core.queues;
  const state = table.state(slot);
  const isAtRest = state === State.ready || state === State.delayed || state === State.groupState;
  if (isAtRest && table.position(slot) === position) setAsidePicked(core, slot, damage);
}

export function reportDamage(
  core: CoreContext,
  place: Record<string, string | number>,
  damage: DamagedBytes,
): void {
  core.queues.damaged++;
  const { reason, kept, bytes } = damage;
  core.log.error('A damaged message was set aside and will not be delivered. Check the disk', {
    ...place,
    id: idOf(bytes) ?? 'unreadable',
    reason,
    ...(kept === undefined ? { keptIn: 'not saved' } : { keptIn: kept.file, offset: kept.offset }),
  });
}

/** The id as it is stored, which may be the damaged part. */
function idOf(bytes: Uint8Array | undefined): string | undefined {
  if (bytes === undefined) return undefined;
  try {
    return new MessageView(bytes, new Map()).id.slice(0, LOGGED_ID_CHARS_MAX);
  } catch {
    return undefined;
  }
}
