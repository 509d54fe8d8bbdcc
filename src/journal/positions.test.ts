import { expect, it } from 'vitest';
import { entryOf } from '../../test/support/core/disk-store.ts';
import { ManualClock } from '../base/clock.ts';
import { InvariantViolation } from '../core/ports/invariants.ts';
import { Writer as DiskWriter, type WriterOptions } from './disk/write/writer.ts';
import { Committer } from './jetstream/committer.ts';
import { Writer as JetStreamWriter, type WriterParts } from './jetstream/writer.ts';
import { createMemoryJournal } from './memory/index.ts';

const LISTENER = { committed: () => undefined, lost: () => undefined };
/** The next extent is already in use. The writers get no files and no stream, so any attempt to write would be a TypeError. */
const OVERLAPPING = { extentBytes: 4096, nextExtent: 1, logEnd: 5000, clock: new ManualClock() };

it('does not overwrite a journal on disk', () => {
  const writer = new DiskWriter(OVERLAPPING as unknown as WriterOptions);
  writer.start(LISTENER);
  expect(() => writer.append(entryOf('new'), true)).toThrow(InvariantViolation);
});

it('does not overwrite a journal in JetStream', () => {
  const writer = new JetStreamWriter(OVERLAPPING as unknown as WriterParts);
  writer.start(LISTENER, Object.create(Committer.prototype));
  expect(() => writer.append(entryOf('new'), true)).toThrow(InvariantViolation);
});

it('does not overwrite a journal in memory', () => {
  const entries = [{ position: 4096, bytes: entryOf('old'), needsSync: true }];
  const journal = createMemoryJournal({ image: { ...OVERLAPPING, entries, checkpoints: [] } });
  journal.start(LISTENER);
  expect(() => journal.append(entryOf('new'), true)).toThrow(InvariantViolation);
  expect(journal.stats().entries).toBe(0);
});
