import type { CoreContext } from '../core-context.ts';
import { reportDamage } from '../queue/dead-letter/damaged-bodies.ts';
import type { DamagedBytes, Position } from '../ports/journal.ts';
import type { EventLog } from './event-log.ts';
import type { StoredPage } from './pages/stored-page.ts';

/** Makes readers of a log skip an event, unless it has moved on since its body was read from `position`. */
export function setAsideEvent(
  core: CoreContext,
  {
    log,
    sequence,
    position,
  }: { readonly log: EventLog; readonly sequence: number; readonly position: Position },
  damage: DamagedBytes,
): void {
  const { index } = log;
  if (log.deleted || sequence < index.first || sequence >= index.end) return;
  const length = index.length(sequence);
  if (length === 0 || index.position(sequence) !== position) return;
  index.clear(sequence);
  log.bytes -= length;
  core.queues.live.remove(position, length);
  reportDamagedEvent(core, log, sequence, damage);
}

export function reportDamagedEvent(
  core: CoreContext,
  log: EventLog,
  sequence: number,
  damage: DamagedBytes,
): void {
  core.events.drop('damaged', () => {
    const resource = core.events.placeOf(log, 'log')?.resource;
    const reason = `the stored bytes of sequence ${sequence} are damaged: ${damage.reason}`;
    return resource && { at: core.clock.now(), resource, resourceKind: 'log', messageId: '', reason };
  });
  reportDamage(core, { log: log.name, sequence }, damage);
}

export function reportDamagedPage(
  core: CoreContext,
  log: EventLog,
  page: StoredPage,
  damage: DamagedBytes,
): void {
  core.queues.damaged += page.count;
  core.events.countDropsIn(core.events.placeOf(log, 'log'), 'damaged', page.count);
  core.log.error(
    'Both copies of an index page are damaged, so its events are skipped. Check the disk, and restore a backup',
    {
      log: log.name,
      firstSequence: log.sequenceOfKey(page.start),
      lastSequence: log.sequenceOfKey(page.end - 1),
      reason: damage.reason,
    },
  );
}
