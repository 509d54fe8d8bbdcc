// The records of one turn cross between two threads in one buffer, because a message costs more than a small record's own work.
import { setImmediate } from 'node:timers';
import { outsideConnections } from '../connection-scope.ts';
import { READ_BYTES_MAX } from './protocol.ts';

/** A record's kind, its subject and the length of its content. */
const HEAD_BYTES = 9;
/** A turn with more than this is sent in several batches. A larger record has a batch of its own. */
const BATCH_BYTES_MAX = 128 * 1024;

const NO_CONTENT = Buffer.alloc(0);

interface PendingRecord {
  readonly kind: number;
  readonly subject: number;
  readonly chunks: Uint8Array[];
  length: number;
}

/** Where batches go. */
export interface BatchPort {
  /** It must transfer the batch. */
  post(batch: ArrayBuffer): void;
  /** While the receiver is behind, returns a promise that resolves when it has taken a batch. Records are collected until then. */
  whenReady?(): Promise<unknown> | undefined;
}

export class BatchWriter {
  readonly #port: BatchPort;
  #records: PendingRecord[] = [];
  #bytes = 0;
  /** By subject: its last record, if `append` has made that. */
  readonly #open = new Map<number, PendingRecord>();
  #isScheduled = false;

  constructor(port: BatchPort) {
    this.#port = port;
  }

  /**
   * The chunks must not change until they are copied. With a port that is always ready, that happens before any `setImmediate` callback
   * that is scheduled after this call.
   */
  add(kind: number, subject: number, chunks: Uint8Array[] = []): void {
    let length = 0;
    for (const chunk of chunks) length += chunk.length;
    if (this.#open.size > 0) this.#open.delete(subject);
    this.#records.push({ kind, subject, chunks, length });
    this.#bytes += length;
    if (!this.#isScheduled) {
      this.#isScheduled = true;
      outsideConnections(() => setImmediate(this.#endTurn));
    }
    // A sender that is never held back copies large output as it goes, within the time slice of its connection.
    if (this.#bytes >= BATCH_BYTES_MAX && this.#port.whenReady === undefined) this.#flush();
  }

  addJson(kind: number, subject: number, value: object | number | null): void {
    this.add(kind, subject, [Buffer.from(JSON.stringify(value))]);
  }

  /**
   * Like `add`, but extends the subject's last record if that was appended too, as the kernel joins a busy reader's input. A record grows to
   * the size of one read at most, which keeps the steps of parsers short.
   */
  append(kind: number, subject: number, chunk: Uint8Array): void {
    const open = this.#open.get(subject);
    if (open !== undefined && open.length + chunk.length <= READ_BYTES_MAX) {
      open.chunks.push(chunk);
      open.length += chunk.length;
      return;
    }
    this.add(kind, subject, [chunk]);
    const added = this.#records.at(-1);
    if (added !== undefined) this.#open.set(subject, added);
  }

  readonly #endTurn = (): void => {
    const ready = this.#port.whenReady?.();
    if (ready !== undefined) {
      void ready.then(this.#endTurn);
      return;
    }
    this.#isScheduled = false;
    this.#flush();
  };

  #flush(): void {
    let records: PendingRecord[] = [];
    let bytes = 0;
    for (const record of this.#records) {
      if (bytes > 0 && bytes + record.length > BATCH_BYTES_MAX) {
        this.#port.post(encodeBatch(records, bytes));
        records = [];
        bytes = 0;
      }
      records.push(record);
      bytes += HEAD_BYTES + record.length;
    }
    if (bytes > 0) this.#port.post(encodeBatch(records, bytes));
    this.#records = [];
    this.#bytes = 0;
    this.#open.clear();
  }
}

function encodeBatch(records: readonly PendingRecord[], bytes: number): ArrayBuffer {
  const batch = Buffer.allocUnsafeSlow(bytes);
  const view = new DataView(batch.buffer);
  let at = 0;
  for (const { kind, subject, chunks, length } of records) {
    view.setUint8(at, kind);
    view.setUint32(at + 1, subject, true);
    view.setUint32(at + 5, length, true);
    at += HEAD_BYTES;
    for (const chunk of chunks) {
      batch.set(chunk, at);
      at += chunk.length;
    }
  }
  return batch.buffer;
}

/** Passes each record to `take`, in order. An exception in one record is thrown in the next tick, so that the others are not lost. */
export function readBatch(
  batch: ArrayBuffer,
  take: (kind: number, subject: number, content: Buffer) => void,
): void {
  const view = new DataView(batch);
  const bytes = Buffer.from(batch);
  for (let at = 0; at < batch.byteLength;) {
    const length = view.getUint32(at + 5, true);
    try {
      take(view.getUint8(at), view.getUint32(at + 1, true), contentOf(bytes, at + HEAD_BYTES, length));
    } catch (error) {
      process.nextTick(() => {
        throw error;
      });
    }
    at += HEAD_BYTES + length;
  }
}

/**
 * A small content gets a buffer of its own, as a socket's read does. A connection that kept a view of the batch, or of Node's pool, would
 * keep far more memory alive than it is charged.
 */
function contentOf(batch: Buffer, at: number, length: number): Buffer {
  if (length === 0) return NO_CONTENT;
  if (2 * length >= batch.length) return batch.subarray(at, at + length);
  const copy = Buffer.allocUnsafeSlow(length);
  batch.copy(copy, 0, at, at + length);
  return copy;
}

export function parseJson(content: Buffer): unknown {
  return JSON.parse(content.toString());
}
