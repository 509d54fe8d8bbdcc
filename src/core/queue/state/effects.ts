import { writeGroupState } from '../../records/commit-records.ts';
import type { Pipeline } from '../../records/pipeline.ts';
import type { Requeue } from '../../records/records.ts';
import { RecordType, writeRequeue, writeSequences } from '../../records/records.ts';
import type { GroupedQueue } from './grouped-queue.ts';

/** Most bytes that one sequence takes in a record, used to size the deferred batch. */
const SEQUENCE_BYTES = 20;
const RECORD_BYTES = 48;

/**
 * Journals changes to enqueued messages in the deferred batch. Records name the base queue's id, since
 * sequences are unique across its groups. Non-durable queues write nothing.
 */
export class Effects {
  readonly #pipeline: Pick<Pipeline, 'deferred'>;

  constructor(pipeline: Pick<Pipeline, 'deferred'>) {
    this.#pipeline = pipeline;
  }

  deliver(groupedQueue: GroupedQueue, at: number, leaseEndsAt: number, sequences: readonly number[]): void {
    if (!groupedQueue.settings.durable || sequences.length === 0) return;
    const w = this.#pipeline.deferred(RECORD_BYTES + sequences.length * SEQUENCE_BYTES);
    w.u8(RecordType.deliver);
    w.u32(groupedQueue.base.id);
    w.u64(at);
    w.u64(leaseEndsAt);
    writeSequences(w, sequences);
  }

  remove(groupedQueue: GroupedQueue, sequences: readonly number[]): void {
    if (!groupedQueue.settings.durable || sequences.length === 0) return;
    const w = this.#pipeline.deferred(RECORD_BYTES + sequences.length * SEQUENCE_BYTES);
    w.u8(RecordType.remove);
    w.u32(groupedQueue.base.id);
    writeSequences(w, sequences);
  }

  requeue(groupedQueue: GroupedQueue, back: Omit<Requeue, 'queue'>): void {
    if (!groupedQueue.settings.durable || back.sequences.length === 0) return;
    const w = this.#pipeline.deferred(RECORD_BYTES + back.sequences.length * SEQUENCE_BYTES);
    writeRequeue(w, { ...back, queue: groupedQueue.base.id });
  }

  extend(groupedQueue: GroupedQueue, leaseEndsAt: number, sequences: readonly number[]): void {
    if (!groupedQueue.settings.durable || sequences.length === 0) return;
    const w = this.#pipeline.deferred(RECORD_BYTES + sequences.length * SEQUENCE_BYTES);
    w.u8(RecordType.extend);
    w.u32(groupedQueue.base.id);
    w.u64(leaseEndsAt);
    writeSequences(w, sequences);
  }

  removeState(groupedQueue: GroupedQueue, group: string): void {
    if (!groupedQueue.settings.durable) return;
    writeGroupState(
      this.#pipeline.deferred(RECORD_BYTES),
      { queue: groupedQueue.base.id, group, at: 0 },
      undefined,
    );
  }

  purge(groupedQueue: GroupedQueue, scope: number, belowSequence: number, at: number): void {
    if (!groupedQueue.settings.durable) return;
    const w = this.#pipeline.deferred(RECORD_BYTES);
    w.u8(RecordType.purge);
    w.u32(groupedQueue.base.id);
    w.u8(scope);
    w.u64(belowSequence);
    w.u64(at);
  }
}
