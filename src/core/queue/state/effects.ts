import type { Pipeline } from '../../records/pipeline.js';
import type { GiveBack } from '../../records/records.js';
import { RecordType, writeGiveBack, writeSequences } from '../../records/records.js';
import type { Family } from './grouped-queue.js';

/** Most bytes that one sequence takes in a record, used to size the deferred batch. */
const SEQUENCE_BYTES = 20;
const RECORD_BYTES = 48;

/**
 * Journals changes to enqueued messages in the deferred batch. Records name the base queue's id, since
 * sequences are unique across its groups. Non-durable queues write nothing.
 */
export class Effects {
  readonly #pipeline: Pipeline;

  constructor(pipeline: Pipeline) {
    this.#pipeline = pipeline;
  }

  deliver(family: Family, at: number, leaseEndsAt: number, sequences: readonly number[]): void {
    if (!family.settings.durable || sequences.length === 0) return;
    const w = this.#pipeline.side(RECORD_BYTES + sequences.length * SEQUENCE_BYTES);
    w.u8(RecordType.deliver);
    w.u32(family.base.id);
    w.u64(at);
    w.u64(leaseEndsAt);
    writeSequences(w, sequences);
  }

  remove(family: Family, sequences: readonly number[]): void {
    if (!family.settings.durable || sequences.length === 0) return;
    const w = this.#pipeline.side(RECORD_BYTES + sequences.length * SEQUENCE_BYTES);
    w.u8(RecordType.remove);
    w.u32(family.base.id);
    writeSequences(w, sequences);
  }

  giveBack(family: Family, back: Omit<GiveBack, 'queue'>): void {
    if (!family.settings.durable || back.sequences.length === 0) return;
    const w = this.#pipeline.side(RECORD_BYTES + back.sequences.length * SEQUENCE_BYTES);
    writeGiveBack(w, { ...back, queue: family.base.id });
  }

  extend(family: Family, leaseEndsAt: number, sequences: readonly number[]): void {
    if (!family.settings.durable || sequences.length === 0) return;
    const w = this.#pipeline.side(RECORD_BYTES + sequences.length * SEQUENCE_BYTES);
    w.u8(RecordType.extend);
    w.u32(family.base.id);
    w.u64(leaseEndsAt);
    writeSequences(w, sequences);
  }

  purge(family: Family, scope: number, belowSequence: number, at: number): void {
    if (!family.settings.durable) return;
    const w = this.#pipeline.side(RECORD_BYTES);
    w.u8(RecordType.purge);
    w.u32(family.base.id);
    w.u8(scope);
    w.u64(belowSequence);
    w.u64(at);
  }
}
