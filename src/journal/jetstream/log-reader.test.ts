import { describe, expect, it } from 'vitest';
import { markMessage } from './marks.js';
import { GROUP_HEADER_BYTES, GroupKind, stampGroup } from './group.js';
import { LogReader } from './log-reader.js';
import { journalNames } from './names.js';
import type { StoredMessage } from './stream.js';

const EXTENT_BYTES = 1 << 20;
const names = journalNames('x', 0);

/** The log as a reader finds it: marks, and groups of a hundred bytes. */
class Stream {
  readonly accepted: number[] = [];
  readonly reader = new LogReader(undefined, ([group]) => this.accepted.push(group?.header.start ?? -1));
  #seq = 0;
  #epoch = 0;

  mark(prev?: number, before = this.#epoch): this {
    this.#epoch = this.#seq + 1;
    this.#take(
      names.mark,
      markMessage({ extentBytes: EXTENT_BYTES, claim: 1, before, ...(prev === undefined ? {} : { prev }) }),
    );
    return this;
  }

  /** A mark that the reader does not get to see. */
  missedMark(): this {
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
  it('leaves out what the mark of its writer takes back', () => {
    const { reader, accepted } = new Stream().mark().group(0).group(100).mark(100).group(300, 100);
    reader.finish();
    expect(accepted).toEqual([0, 300]);
    expect(reader.end).toBe(400);
  });

  it('lets no deposed writer take back what his successor wrote', () => {
    const { reader, accepted } = new Stream().mark().group(0).mark().group(100).mark(100, 1);
    reader.finish();
    expect(accepted).toEqual([0, 100]);
  });

  it('goes on behind the mark of another writer, wherever the log ends', () => {
    const { reader, accepted } = new Stream().mark().group(0).mark().group(100);
    reader.finish();
    expect(accepted).toEqual([0, 100]);
  });

  it('refuses a mark that says the log ends behind what it has read', () => {
    const stream = new Stream().mark().group(0);
    expect(() => stream.mark(200)).toThrow(/is missing messages before message 3/);
  });

  it('refuses a mark in front of which another one is missing, though the log seems to end there', () => {
    const stream = new Stream().mark().group(0).missedMark();
    expect(() => stream.mark()).toThrow(/is missing messages before message 4/);
  });

  it('refuses a message of a writer whose mark it has not seen', () => {
    const stream = new Stream().mark().group(0).missedMark();
    expect(() => stream.group(100)).toThrow(/is missing messages before message 4/);
  });

  it('passes over a message behind a lost one, but not behind one that its writer had confirmed', () => {
    const stream = new Stream().mark().group(0).group(200, 200, 100);
    expect(() => stream.group(300, 300, 200)).toThrow(/is missing messages before message 4/);
  });

  it('refuses a writer who began without a message that it has taken', () => {
    const stream = new Stream().mark().group(0).group(100).mark();
    expect(() => stream.group(1000, 100, 100)).toThrow(/is missing messages before message 5/);
  });

  it('knows which messages at the end no later one vouches for', () => {
    const { reader } = new Stream().mark().group(0).group(100, 100, 100).group(200, 200, 100).mark();
    expect(reader.unconfirmed.map(({ header }) => header.start)).toEqual([100, 200]);
  });

  it('takes two marks that both name the same one before them: servers may let two owners in at once', () => {
    const { reader, accepted } = new Stream()
      .mark()
      .group(0)
      .mark(undefined, 1)
      .mark(undefined, 1)
      .group(100);
    reader.finish();
    expect(accepted).toEqual([0, 100]);
  });

  it('takes marks that do not say which one was before them', () => {
    const { reader, accepted } = new Stream().mark().group(0).mark(undefined, 0).group(100);
    reader.finish();
    expect(accepted).toEqual([0, 100]);
  });

  it('refuses a stream in which much does not continue the log', () => {
    const stream = new Stream().mark().group(0);
    expect(() => {
      for (let start = 1000; ; start += 100) stream.group(start);
    }).toThrow(/is missing messages before message 131/);
  });
});
