import { describe, expect, it } from 'vitest';
import { encodeFencingRecord } from './fencing-records.ts';
import { GROUP_HEADER_BYTES, GroupKind, stampGroup } from './group.ts';
import { LogReader } from './log-reader.ts';
import { journalNames } from './names.ts';
import type { StoredMessage } from './stream.ts';

const EXTENT_BYTES = 1 << 20;
const names = journalNames('x', 0);

/** Feeds a reader with fencing records and groups of 100 bytes. */
class Stream {
  readonly accepted: number[] = [];
  readonly reader = new LogReader(undefined, ([group]) => this.accepted.push(group?.header.start ?? -1));
  #seq = 0;
  #epoch = 0;

  fence(prev?: number, before = this.#epoch): this {
    this.#epoch = this.#seq + 1;
    this.#take(
      names.fencingRecord,
      encodeFencingRecord({
        extentBytes: EXTENT_BYTES,
        leaderEpoch: 1,
        before,
        ...(prev === undefined ? {} : { prev }),
      }),
    );
    return this;
  }

  /** Adds a fencing record that the reader does not see. */
  missedFence(): this {
    this.#epoch = ++this.#seq;
    return this;
  }

  group(start: number, prev = start, confirmed = 0): this {
    const message = Buffer.alloc(GROUP_HEADER_BYTES + 100);
    const head = { kind: GroupKind.entries, extentBytes: EXTENT_BYTES, epoch: this.#epoch, confirmed };
    stampGroup(message, { ...head, start, prev });
    this.#take(names.extent(0), message);
    return this;
  }

  #take(subject: string, payload: Buffer): void {
    const message: StoredMessage = { seq: ++this.#seq, subject, payload };
    this.reader.take(message);
  }
}

describe('a reader of the log', () => {
  it("skips the messages that their writer's next fencing record voids", () => {
    const { reader, accepted } = new Stream().fence().group(0).group(100).fence(100).group(300, 100);
    while (reader.visitHeld());
    expect(accepted).toEqual([0, 300]);
    expect(reader.end).toBe(400);
  });

  it("does not let a fenced writer void its successor's messages", () => {
    const { reader, accepted } = new Stream().fence().group(0).fence().group(100).fence(100, 1);
    while (reader.visitHeld());
    expect(accepted).toEqual([0, 100]);
  });

  it("continues the log after a new leader's fencing record", () => {
    const { reader, accepted } = new Stream().fence().group(0).fence().group(100);
    while (reader.visitHeld());
    expect(accepted).toEqual([0, 100]);
  });

  it('refuses a fencing record that ends the log beyond what was read', () => {
    const stream = new Stream().fence().group(0);
    expect(() => stream.fence(200)).toThrow(/is missing messages before message 3/);
  });

  it('refuses a fencing record whose predecessor is missing', () => {
    const stream = new Stream().fence().group(0).missedFence();
    expect(() => stream.fence()).toThrow(/is missing messages before message 4/);
  });

  it("refuses a message whose writer's fencing record is missing", () => {
    const stream = new Stream().fence().group(0).missedFence();
    expect(() => stream.group(100)).toThrow(/is missing messages before message 4/);
  });

  it('skips a message after a gap, unless its writer had confirmed the missing entries', () => {
    const stream = new Stream().fence().group(0).group(200, 200, 100);
    expect(() => stream.group(300, 300, 200)).toThrow(/is missing messages before message 4/);
  });

  it('refuses a writer that began with a shorter log than was read', () => {
    const stream = new Stream().fence().group(0).group(100).fence();
    expect(() => stream.group(1000, 100, 100)).toThrow(/is missing messages before message 5/);
  });

  it('lists the last messages that no later message confirms', () => {
    const { reader } = new Stream().fence().group(0).group(100, 100, 100).group(200, 200, 100).fence();
    expect(reader.unconfirmed.map(({ header }) => header.start)).toEqual([100, 200]);
  });

  it('accepts two fencing records with the same predecessor, as concurrent leaders may write them', () => {
    const { reader, accepted } = new Stream()
      .fence()
      .group(0)
      .fence(undefined, 1)
      .fence(undefined, 1)
      .group(100);
    while (reader.visitHeld());
    expect(accepted).toEqual([0, 100]);
  });

  it('accepts a fencing record that names no predecessor', () => {
    const { reader, accepted } = new Stream().fence().group(0).fence(undefined, 0).group(100);
    while (reader.visitHeld());
    expect(accepted).toEqual([0, 100]);
  });

  it('refuses a stream in which more than 128 consecutive messages do not continue the log', () => {
    const stream = new Stream().fence().group(0);
    expect(() => {
      for (let start = 1000; ; start += 100) stream.group(start);
    }).toThrow(/is missing messages before message 131/);
  });
});
