import type { ShownRecord } from '../../connectors/kit/resources/partitions.ts';
import type { Partition, PartitionedTopic } from './topic.ts';

/** Most bytes that one read of a log returns. */
const READ_BYTES_MAX = 1024 * 1024;
/** A scan reads this many records at first, and more at a time while they are small. */
const CHUNK_RECORDS = { first: 4, max: 512 } as const;

export interface PlacedRecord extends ShownRecord {
  readonly partition: number;
  readonly offset: number;
}

/** What a scan keeps of a record. Without the record's bytes, a scan of a thousand partitions stays small. */
export interface RecordMark {
  readonly offset: number;
  readonly timestamp: number;
  readonly valueBytes: number;
  /** Of its key and headers. */
  readonly otherBytes: number;
  /** Undefined if it did not match, but could not be decoded whole. */
  readonly isMatch: boolean | undefined;
}

/** Up to `max` committed records of a partition, with offsets from `from` up to, but not including, `before`. */
export async function* recordsBetween(
  { broker, format }: PartitionedTopic,
  { log: channel, number: partition }: Partition,
  { from, before, max }: { readonly from: number; readonly before: number; readonly max: number },
): AsyncGenerator<PlacedRecord> {
  for (let [next, left] = [from, max]; next < before && left > 0;) {
    const read = {
      channel,
      fromSequence: next + 1,
      max: Math.min(left, before - next),
      maxBytes: READ_BYTES_MAX,
    };
    const events = await broker.readLog(read);
    if (events.length === 0) return;
    for (const event of events) {
      if (event.sequence > before) return;
      next = event.sequence;
      left--;
      yield { ...format.show(event, partition), partition, offset: event.sequence - 1 };
    }
  }
}

/** Goes through one partition in either direction. Offsets have gaps where records were aborted or compacted. */
export class PartitionScan {
  readonly partition: Partition;
  /** The boundary between the offsets that were taken and those that were not. */
  position: number;
  readonly #topic: PartitionedTopic;
  readonly #isBackward: boolean;
  readonly #matches: (record: PlacedRecord) => Promise<boolean | undefined>;
  /** The next one is last. */
  #marks: RecordMark[] = [];
  #chunk: number = CHUNK_RECORDS.first;

  constructor(
    topic: PartitionedTopic,
    partition: Partition,
    how: {
      readonly position: number;
      readonly isBackward: boolean;
      readonly matches: (record: PlacedRecord) => Promise<boolean | undefined>;
    },
  ) {
    this.#topic = topic;
    this.partition = partition;
    this.position = how.isBackward ? Math.min(how.position, partition.end) : how.position;
    this.#isBackward = how.isBackward;
    this.#matches = how.matches;
  }

  /** Undefined at the end. Call `fill` first. */
  get next(): RecordMark | undefined {
    return this.#marks.at(-1);
  }

  take(): void {
    const mark = this.#marks.pop();
    if (mark !== undefined) this.position = mark.offset + (this.#isBackward ? 0 : 1);
  }

  /** Reads on if `next` is used up. */
  async fill(): Promise<void> {
    if (this.#marks.length > 0) return;
    this.#marks = this.#isBackward ? await this.#readBackward() : await this.#readForward();
    const bytes = this.#marks.reduce((sum, one) => sum + one.valueBytes + one.otherBytes, 0);
    if (bytes < READ_BYTES_MAX) this.#chunk = Math.min(2 * this.#chunk, CHUNK_RECORDS.max);
  }

  async #readForward(): Promise<RecordMark[]> {
    const marks = await this.#read(this.position, this.partition.end, this.#chunk);
    if (marks.length === 0) this.position = Math.max(this.position, this.partition.end);
    return marks.reverse();
  }

  /** A log is read only forwards, so this looks for a range before the position that has some records, but not too many. */
  async #readBackward(): Promise<RecordMark[]> {
    const { start } = this.partition;
    for (let span = this.#chunk; this.position > start;) {
      const from = Math.max(start, this.position - span);
      const marks = await this.#read(from, this.position, this.#chunk + 1);
      if (marks.length > this.#chunk) span = Math.ceil((this.position - from) / 2);
      else if (marks.length > 0) return marks;
      else [this.position, span] = [from, 4 * span];
    }
    return [];
  }

  async #read(from: number, before: number, max: number): Promise<RecordMark[]> {
    const marks: RecordMark[] = [];
    for await (const record of recordsBetween(this.#topic, this.partition, { from, before, max })) {
      const { offset, timestamp, key, value, headers } = record;
      const otherBytes = headers.reduce(
        (sum, one) => sum + one.name.length + (one.value?.length ?? 0),
        key?.length ?? 0,
      );
      marks.push({
        offset,
        timestamp,
        valueBytes: value?.length ?? 0,
        otherBytes,
        isMatch: await this.#matches(record),
      });
    }
    return marks;
  }
}
