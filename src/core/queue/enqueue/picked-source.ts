import type { CoreContext } from '../../core-context.ts';
import type { EntryWriter } from '../../records/entry-writer.ts';
import { RecordType, writeSequences } from '../../records/records.ts';
import type { Queue } from '../state/queue.ts';
import type { ImmediateSource, TransactionalSource } from './plan.ts';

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

/** The message leaves its queue as soon as the entry with its copies is appended. Undefined: the copies come from no queue. */
export function leavingAtOnce({ queues }: CoreContext, from: Picked | undefined): ImmediateSource {
  if (from === undefined) return NO_SOURCE;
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

/** The message leaves its queue when the entry is durable. If the write fails, it is still picked. */
export function leavingWhenDurable({ queues }: CoreContext, { queue, slot }: Picked): TransactionalSource {
  const sequence = queues.table.sequence(slot);
  return {
    takesEffect: 'when-durable',
    durable: queue.groupedQueue.settings.durable,
    isReportedLast: false,
    write(w) {
      if (!queue.deleted) writeRemove(w, queue, sequence);
    },
    begin: NOTHING,
    commit: () => (queue.deleted ? queues.discardPicked(slot) : queues.remove(queue, slot)),
    lose: NOTHING,
  };
}

const NOTHING = (): void => undefined;

const NO_SOURCE: ImmediateSource = {
  takesEffect: 'at-once',
  durable: false,
  size: 0,
  write: NOTHING,
  apply: NOTHING,
  shift: NOTHING,
  commit: NOTHING,
};
