import type { CoreContext } from '../../core-context.js';
import type { EntryWriter } from '../../records/entry-writer.js';
import { RecordType, writeSequences } from '../../records/records.js';
import type { Queue } from '../state/grouped-queue.js';
import type { ImmediateSource } from './plan.js';

/** A message that has been picked in order to move it. */
export interface Picked {
  readonly queue: Queue;
  readonly slot: number;
}

function writeRemove(w: EntryWriter, { groupedQueue }: Queue, sequence: number): void {
  w.u8(RecordType.remove);
  w.u32(groupedQueue.base.id);
  writeSequences(w, [sequence]);
}

/** The message leaves its queue as soon as the entry with its copies is appended. */
export function leavingAtOnce({ queues }: CoreContext, from: Picked): ImmediateSource {
  const { queue, slot } = from;
  return {
    takesEffect: 'at-once',
    durable: queue.groupedQueue.settings.durable,
    size: 0,
    write: (w) => writeRemove(w, queue, queues.table.sequence(slot)),
    apply: () => queues.remove(queue, slot),
    shift: NOTHING,
    commit: NOTHING,
  };
}

const NOTHING = (): void => undefined;
