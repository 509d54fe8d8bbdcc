import { ByteWriter } from '../../../base/bytes.ts';
import type { CoreContext } from '../../core-context.ts';
import type { OutgoingMessage } from '../../message.ts';
import { encodeMessage } from '../../message-codec.ts';
import { RecordType, writeEnqueueRecord, type EnqueueRecord } from '../../records/records.ts';
import type { Queue } from '../state/queue.ts';

const SCRATCH_BYTES = 4096;

/**
 * Stores the content of a new message and allocates its slot. Positions are offsets into the main entry until
 * that entry is appended.
 */
export class EnqueueWriter {
  readonly #core: CoreContext;
  readonly #scratch = new ByteWriter(SCRATCH_BYTES);

  constructor(core: CoreContext) {
    this.#core = core;
  }

  /** Writes the message into the open main entry. */
  store(queue: Queue, enqueued: EnqueueRecord, message: OutgoingMessage): number {
    const { main } = this.#core.pipeline;
    main.u8(RecordType.send);
    writeEnqueueRecord(main, enqueued);
    const lengthAt = main.offset;
    main.u32(0);
    const at = main.offset;
    encodeMessage(main, message, queue.groupedQueue.mintId, enqueued.sequence);
    const length = main.offset - at;
    main.patchU32(lengthAt, length);
    return this.#core.queues.allocateUnplaced(queue, enqueued, at, {
      length,
      bodyBytes: message.body.length,
    });
  }

  /** Writes a reference to the content of slot `original`, which is in the same entry. */
  refer(queue: Queue, enqueued: EnqueueRecord, original: number): number {
    const { queues, pipeline } = this.#core;
    const { main } = pipeline;
    const at = queues.table.position(original);
    const length = queues.table.length(original);
    main.u8(RecordType.copy);
    writeEnqueueRecord(main, enqueued);
    main.u32(at);
    main.u32(length);
    return queues.allocateUnplaced(queue, enqueued, at, {
      length,
      bodyBytes: queues.table.bodyBytes(original),
    });
  }

  /** Shares the content that slot `original` keeps in memory. */
  keepCopy(queue: Queue, enqueued: EnqueueRecord, original: number): number {
    const { queues } = this.#core;
    const { table } = queues;
    const slot = queues.allocate(queue, enqueued, -1, {
      length: table.length(original),
      bodyBytes: table.bodyBytes(original),
    });
    table.memory.share(slot, original);
    return slot;
  }

  /** Keeps the message in memory, without journaling it. */
  keep(queue: Queue, enqueued: EnqueueRecord, message: OutgoingMessage): number {
    const { queues } = this.#core;
    const scratch = this.#scratch;
    scratch.length = 0;
    encodeMessage(scratch, message, queue.groupedQueue.mintId, enqueued.sequence);
    const bytes = scratch.buffer.subarray(0, scratch.length);
    const slot = queues.allocate(queue, enqueued, -1, {
      length: bytes.length,
      bodyBytes: message.body.length,
    });
    queues.table.memory.keep(slot, bytes);
    return slot;
  }
}
