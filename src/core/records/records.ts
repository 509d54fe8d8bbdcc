import { ByteReader, type ByteWriter } from '../../base/bytes.ts';
import { readBatch } from './batch-codec.ts';
import { bodyBytesAt } from '../message-codec.ts';
import { readPageRecord, type PageRecord } from './page-records.ts';

/*
 * An entry's payload is a sequence of records. Each record describes an outcome, with its sequence numbers,
 * times and targets already chosen, so replay needs no clock, settings or policy.
 */
export const RecordType = {
  openChannel: 1,
  channelSettings: 2,
  deleteChannel: 3,
  send: 4,
  deliver: 5,
  remove: 6,
  requeue: 7,
  extend: 8,
  transfer: 9,
  purge: 10,
  logAppend: 11,
  copy: 12,
  cursor: 13,
  logTrim: 14,
  registryPut: 15,
  registryRemove: 16,
  aliasSet: 17,
  aliasRemove: 18,
  relocate: 19,
  copies: 20,
  /** Written by older versions, whose rewinds were not split into slices. Now only read. */
  reference: 21,
  stage: 22,
  rewound: 23,
  /** A broker's last entry after a clean shutdown, for readers without its checkpoint: nothing was lost. */
  closed: 24,
  // These need the store feature `BATCH_LOGS`. They name offsets, because a rewrite may renumber a batch log's events.
  batchTrim: 25,
  batchRewrite: 26,
  // These need the store feature `COMMITS`.
  replace: 27,
  groupState: 28,
  // These need the store feature `INDEX_PAGES`.
  indexPage: 29,
  /** Bytes that an indexPage record refers to: a body, or the copy of the page. */
  pagedBytes: 30,
  /** Needs the store feature `NUMBERED_CALLS`. */
  callOutcome: 31,
  /** Needs the store feature `LOG_WINDOWS`. */
  window: 32,
} as const;

export const ChannelKind = { queue: 1, log: 2 } as const;

/** Flags of send, copy and transfer records: which optional fields follow, in this order. */
const HAS_EXPIRY = 1;
const HAS_DELAY = 2;
const HAS_PRIORITY = 4;
const HAS_LIMIT = 8;
const HAS_DEDUP = 16;
const HAS_SOURCE = 32;

/** The size of a stored message, and of its body alone. */
export interface Stored {
  readonly length: number;
  readonly bodyBytes: number;
}

/** How a message enters a queue. Times are Unix ms; 0 or '' = none. */
export interface EnqueueRecord {
  readonly queue: number;
  readonly sequence: number;
  readonly enqueuedAt: number;
  readonly expiresAt: number;
  readonly delayedTo: number;
  readonly priority: number;
  readonly maxReceiveCount: number;
  readonly maxReceiveQueue: string;
  readonly dedupId: string;
  readonly reRoutedFrom: string;
}

export function writeEnqueueRecord(w: ByteWriter, a: EnqueueRecord): void {
  const flags =
    (a.expiresAt === 0 ? 0 : HAS_EXPIRY) |
    (a.delayedTo === 0 ? 0 : HAS_DELAY) |
    (a.priority === 0 ? 0 : HAS_PRIORITY) |
    (a.maxReceiveCount === 0 && a.maxReceiveQueue === '' ? 0 : HAS_LIMIT) |
    (a.dedupId === '' ? 0 : HAS_DEDUP) |
    (a.reRoutedFrom === '' ? 0 : HAS_SOURCE);
  w.u32(a.queue);
  w.u64(a.sequence);
  w.u64(a.enqueuedAt);
  w.u8(flags);
  if (flags === 0) return;
  if (a.expiresAt !== 0) w.u64(a.expiresAt);
  if (a.delayedTo !== 0) w.u64(a.delayedTo);
  if (a.priority !== 0) w.u8(a.priority);
  if ((flags & HAS_LIMIT) !== 0) {
    w.varint(a.maxReceiveCount);
    w.text(a.maxReceiveQueue);
  }
  if (a.dedupId !== '') w.text(a.dedupId);
  if (a.reRoutedFrom !== '') w.text(a.reRoutedFrom);
}

export function readEnqueueRecord(r: ByteReader): EnqueueRecord {
  const queue = r.u32();
  const sequence = r.u64();
  const enqueuedAt = r.u64();
  const flags = r.u8();
  const expiresAt = (flags & HAS_EXPIRY) !== 0 ? r.u64() : 0;
  const delayedTo = (flags & HAS_DELAY) !== 0 ? r.u64() : 0;
  const priority = (flags & HAS_PRIORITY) !== 0 ? r.u8() : 0;
  const limited = (flags & HAS_LIMIT) !== 0;
  const maxReceiveCount = limited ? r.varint() : 0;
  const maxReceiveQueue = limited ? r.text() : '';
  const dedupId = (flags & HAS_DEDUP) !== 0 ? r.text() : '';
  const reRoutedFrom = (flags & HAS_SOURCE) !== 0 ? r.text() : '';
  return {
    queue,
    sequence,
    enqueuedAt,
    expiresAt,
    delayedTo,
    priority,
    maxReceiveCount,
    maxReceiveQueue,
    dedupId,
    reRoutedFrom,
  };
}

/** Writes sequences in order, as runs: the number of runs, then the first sequence and length of each. */
export function writeSequences(w: ByteWriter, sequences: readonly number[]): void {
  let runs = 0;
  for (let i = 0; i < sequences.length; i++) {
    if (i === 0 || sequences[i] !== (sequences[i - 1] ?? 0) + 1) runs++;
  }
  w.varint(runs);
  let i = 0;
  while (i < sequences.length) {
    const first = sequences[i] ?? 0;
    let length = 1;
    while (sequences[i + length] === first + length) length++;
    w.varint(first);
    w.varint(length);
    i += length;
  }
}

export function readSequences(r: ByteReader, each: (sequence: number) => void): void {
  for (let runs = r.varint(); runs > 0; runs--) {
    const first = r.varint();
    const length = r.varint();
    for (let i = 0; i < length; i++) each(first + i);
  }
}

/** Bits of a purge's scope. */
export const PurgeBits = { ready: 1, delayed: 2, inFlight: 4 } as const;

/** Receives each record during replay. Positions are absolute, and runs of sequences are expanded. */
export interface RecordVisitor {
  openChannel(channel: OpenChannel): void;
  channelSettings(id: number, settings: string): void;
  deleteChannel(id: number): void;
  /** `payload` is undefined for a copy that refers to another message's bytes. */
  send(enqueued: EnqueueRecord, position: number, stored: Stored, payload: Uint8Array | undefined): void;
  /** A message that is enqueued only if the `rewound` record of its queue follows. */
  stage(enqueued: EnqueueRecord, position: number, stored: Stored): void;
  /** Completes a rewind: removes the messages below `first` and enqueues those staged from `first` on. */
  rewound(queue: number, first: number): void;
  deliver(queue: number, at: number, leaseEndsAt: number, sequences: readonly number[]): void;
  remove(queue: number, sequences: readonly number[]): void;
  requeue(back: Requeue): void;
  extend(queue: number, leaseEndsAt: number, sequences: readonly number[]): void;
  transfer(fromQueue: number, sequence: number, enqueued: EnqueueRecord): void;
  /** `at` is in Unix ms. Messages whose delay had ended by then count as ready. */
  purge(queue: number, scope: number, belowSequence: number, at: number): void;
  /** Gives a message new content. */
  replace(queue: number, sequence: number, position: number, stored: Stored): void;
  /** Sets the state of a message group, or removes it if `length` is 0. `at` is in Unix ms. */
  groupState(queue: number, group: string, state: { at: number; position: number; length: number }): void;
  logAppend(event: LoggedEvent): void;
  cursor(log: number, name: string, sequence: number): void;
  logTrim(log: number, firstSequence: number): void;
  batchTrim(log: number, startOffset: number): void;
  batchRewrite(log: number, edits: readonly BatchEdit[]): void;
  /** `change` is JSON. */
  window(log: number, name: string, change: string): void;
  indexPage(log: number, page: PageRecord): void;
  registryPut(kind: string, key: string, version: number, value: string): void;
  registryRemove(kind: string, key: string): void;
  aliasSet(alias: string, channel: string): void;
  aliasRemove(alias: string): void;
  relocate(from: number, position: number, length: number): void;
  /** Reads the rest of the record. */
  callOutcome(r: ByteReader): void;
}

/** A new channel. `baseId` is 0 for a queue or log, and the id of its queue for a message group. */
export interface OpenChannel {
  readonly id: number;
  readonly kind: number;
  readonly name: string;
  readonly baseId: number;
  /** JSON, or '' for a message group. */
  readonly settings: string;
}

export function writeOpenChannel(w: ByteWriter, c: OpenChannel): void {
  w.u8(RecordType.openChannel);
  w.u32(c.id);
  w.u8(c.kind);
  w.text(c.name);
  w.u32(c.baseId);
  w.text(c.settings);
}

/** An event of a log. `position` and `length` locate its message in the journal. */
export interface LoggedEvent {
  readonly log: number;
  readonly sequence: number;
  readonly storedAt: number;
  readonly position: number;
  readonly length: number;
  /** Valid only during the call. */
  readonly payload: Uint8Array;
}

/** Gives the batch that ends with `lastOffset` new bytes in the journal, or removes it if `length` is 0. */
export interface BatchEdit {
  readonly lastOffset: number;
  readonly position: number;
  readonly length: number;
  /** From the new bytes. */
  readonly maxTime: number;
}

function readBatchEdits(position: number, r: ByteReader): BatchEdit[] {
  return Array.from({ length: r.varint() }, () => {
    const lastOffset = r.u64();
    const length = r.u32();
    const maxTime = length === 0 ? -1 : readBatch(r.bytes(length), 0).maxTime;
    return { lastOffset, position: position + r.at - length, length, maxTime };
  });
}

/** Requeued messages. `newSequence` is the first of their new sequences, or 0 to keep their place. */
export interface Requeue {
  readonly queue: number;
  readonly sequences: readonly number[];
  readonly newSequence: number;
  /** Unix ms; 0 = ready at once. */
  readonly delayedTo: number;
  /** The delivery does not add to the receive count. */
  readonly uncounted: boolean;
}

export function writeRequeue(w: ByteWriter, b: Requeue): void {
  w.u8(RecordType.requeue);
  w.u32(b.queue);
  w.u64(b.newSequence);
  w.u64(b.delayedTo);
  w.u8(b.uncounted ? 1 : 0);
  writeSequences(w, b.sequences);
}

function list(r: ByteReader): number[] {
  const out: number[] = [];
  readSequences(r, (sequence) => out.push(sequence));
  return out;
}

/** Reads all records of an entry whose payload begins at `position`. Throws RangeError on damage. */
export function visitRecords(position: number, payload: Uint8Array, v: RecordVisitor): void {
  const r = new ByteReader(payload);
  while (!r.done) visitRecord(position, r, v);
}

function visitRecord(position: number, r: ByteReader, v: RecordVisitor): void {
  const type = r.u8();
  switch (type) {
    case RecordType.openChannel:
      v.openChannel({ id: r.u32(), kind: r.u8(), name: r.text(), baseId: r.u32(), settings: r.text() });
      return;
    case RecordType.channelSettings:
      v.channelSettings(r.u32(), r.text());
      return;
    case RecordType.deleteChannel:
      v.deleteChannel(r.u32());
      return;
    case RecordType.send: {
      const enqueued = readEnqueueRecord(r);
      const length = r.u32();
      const at = r.at;
      const payload = r.bytes(length);
      v.send(enqueued, position + at, { length, bodyBytes: bodyBytesAt(r.buffer, at, length) }, payload);
      return;
    }
    case RecordType.copy: {
      const enqueued = readEnqueueRecord(r);
      const offset = r.u32();
      v.send(enqueued, position + offset, storedAt(r, offset), undefined);
      return;
    }
    case RecordType.copies:
      visitCopies(position, r, v);
      return;
    case RecordType.deliver:
      v.deliver(r.u32(), r.u64(), r.u64(), list(r));
      return;
    case RecordType.remove:
      v.remove(r.u32(), list(r));
      return;
    case RecordType.requeue: {
      const back = {
        queue: r.u32(),
        newSequence: r.u64(),
        delayedTo: r.u64(),
        uncounted: r.u8() === 1,
      };
      v.requeue({ ...back, sequences: list(r) });
      return;
    }
    case RecordType.extend:
      v.extend(r.u32(), r.u64(), list(r));
      return;
    case RecordType.transfer:
      v.transfer(r.u32(), r.u64(), readEnqueueRecord(r));
      return;
    case RecordType.purge:
      v.purge(r.u32(), r.u8(), r.u64(), r.u64());
      return;
    case RecordType.replace:
    case RecordType.groupState:
      visitCommitRecord(type, position, r, v);
      return;
    case RecordType.indexPage:
      v.indexPage(r.u32(), readPageRecord(position, r));
      return;
    case RecordType.pagedBytes:
      r.skip(r.u32());
      return;
    default:
      visitRareRecord(type, position, r, v);
  }
}

function visitCommitRecord(type: number, position: number, r: ByteReader, v: RecordVisitor): void {
  const queue = r.u32();
  const group = type === RecordType.groupState ? r.text() : undefined;
  const sequenceOrTime = r.u64();
  const length = r.u32();
  const { at } = r;
  r.skip(length);
  if (group !== undefined)
    v.groupState(queue, group, { at: sequenceOrTime, position: position + at, length });
  else
    v.replace(queue, sequenceOrTime, position + at, { length, bodyBytes: bodyBytesAt(r.buffer, at, length) });
}

/** Consecutive copies from this entry: queue, first sequence, time, count, then each offset and length. */
function visitCopies(position: number, r: ByteReader, v: RecordVisitor): void {
  const queue = r.u32();
  const first = r.u64();
  const enqueuedAt = r.u64();
  const count = r.u32();
  for (let i = 0; i < count; i++) {
    const offset = r.u32();
    const enqueued = { ...PLAIN, queue, sequence: first + i, enqueuedAt };
    v.send(enqueued, position + offset, storedAt(r, offset), undefined);
  }
}

/** Reads the length of the message at `offset` in this entry, and finds the length of its body. */
function storedAt(r: ByteReader, offset: number): Stored {
  const length = r.u32();
  return { length, bodyBytes: bodyBytesAt(r.buffer, offset, length) };
}

const PLAIN: Omit<EnqueueRecord, 'queue' | 'sequence' | 'enqueuedAt'> = {
  expiresAt: 0,
  delayedTo: 0,
  priority: 0,
  maxReceiveCount: 0,
  maxReceiveQueue: '',
  dedupId: '',
  reRoutedFrom: '',
};

function visitRareRecord(type: number, position: number, r: ByteReader, v: RecordVisitor): void {
  switch (type) {
    case RecordType.logAppend: {
      const log = r.u32();
      const sequence = r.u64();
      const storedAt = r.u64();
      const length = r.u32();
      v.logAppend({ log, sequence, storedAt, position: position + r.at, length, payload: r.bytes(length) });
      return;
    }
    case RecordType.batchTrim:
      v.batchTrim(r.u32(), r.u64());
      return;
    case RecordType.batchRewrite:
      v.batchRewrite(r.u32(), readBatchEdits(position, r));
      return;
    case RecordType.window:
      v.window(r.u32(), r.text(), r.text());
      return;
    case RecordType.cursor:
      v.cursor(r.u32(), r.text(), r.u64());
      return;
    case RecordType.logTrim:
      v.logTrim(r.u32(), r.u64());
      return;
    case RecordType.registryPut:
      v.registryPut(r.text(), r.text(), r.varint(), r.text());
      return;
    case RecordType.registryRemove:
      v.registryRemove(r.text(), r.text());
      return;
    case RecordType.aliasSet:
      v.aliasSet(r.text(), r.text());
      return;
    case RecordType.aliasRemove:
      v.aliasRemove(r.text());
      return;
    case RecordType.reference: {
      const enqueued = readEnqueueRecord(r);
      const position = r.u64();
      const length = r.u32();
      // This record has no body length, so the length of the whole message stands in for it.
      v.send(enqueued, position, { length, bodyBytes: length }, undefined);
      return;
    }
    case RecordType.stage: {
      const enqueued = readEnqueueRecord(r);
      const position = r.u64();
      v.stage(enqueued, position, { length: r.u32(), bodyBytes: r.u32() });
      return;
    }
    case RecordType.rewound:
      v.rewound(r.u32(), r.u64());
      return;
    case RecordType.callOutcome:
      v.callOutcome(r);
      return;
    case RecordType.closed:
      return;
    case RecordType.relocate: {
      const from = r.u64();
      const length = r.u32();
      v.relocate(from, position + r.at, length);
      r.bytes(length);
      return;
    }
    default:
      throw new RangeError(`Unknown journal record type ${String(type)}`);
  }
}
