import { describe, expect, it, vi } from 'vitest';
import { BrokerError } from '../errors.ts';
import { createMemoryJournal } from '../../journal/memory/index.ts';
import type { MemoryFaults, MemoryJournal } from '../../journal/memory/index.ts';
import { EntryWriter } from './entry-writer.ts';
import { FIRST_TRY } from './lost-entries.ts';
import type { PendingOperation } from './pipeline.ts';
import { Pipeline } from './pipeline.ts';

const noSpace = (): BrokerError => new BrokerError('unavailable', 'no space');
const turn = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

function world(): {
  journal: MemoryJournal;
  pipeline: Pipeline;
  faults: MemoryFaults;
  commit: () => void;
  entries: () => Promise<string[]>;
  said: string[];
} {
  const faults: MemoryFaults = { holdCommits: true };
  const journal = createMemoryJournal({ faults });
  const said: string[] = [];
  const pipeline = new Pipeline(journal, () => said.push('after'));
  journal.start(pipeline);
  return {
    journal,
    pipeline,
    faults,
    said,
    commit: () => journal.commit(),
    entries: async () => {
      const out: string[] = [];
      await createMemoryJournal({ image: journal.image() }).replay(0, (_, payload) =>
        out.push(Buffer.from(payload).toString()),
      );
      return out;
    },
  };
}

function operation(said: string[], name: string): PendingOperation {
  return {
    position: -1,
    commit: () => said.push(`${name} committed`),
    lose: (error) => said.push(`${name} lost: ${error.message}`),
  };
}

function write(w: EntryWriter, text: string): void {
  w.begin(8);
  w.bytes(Buffer.from(text));
}

describe('pipeline', () => {
  it('completes operations in the order of their entries, and one without an entry after those before it', () => {
    const { pipeline, commit, said } = world();
    pipeline.afterPending(operation(said, 'none'));
    write(pipeline.main, 'a');
    pipeline.append(pipeline.main, true, operation(said, 'a'));
    pipeline.afterPending(operation(said, 'after a'));
    // An entry without a payload is an entry.
    write(pipeline.main, '');
    pipeline.append(pipeline.main, true, operation(said, 'empty'));
    expect(said).toEqual(['none committed']);
    commit();
    expect(said.slice(1)).toEqual(['a committed', 'after a committed', 'empty committed', 'after']);
    expect(pipeline.waiting()).toEqual([]);
  });

  it('collects side effects until the end of the tick, or until they must be appended', async () => {
    const { pipeline, commit, entries, said } = world();
    pipeline.deferred(1).bytes(Buffer.from('x'));
    pipeline.deferred(1).bytes(Buffer.from('y'));
    pipeline.whenDurable(operation(said, 'xy'));
    pipeline.flushDeferred();
    pipeline.flushDeferred();
    pipeline.deferred(1).bytes(Buffer.from('z'));
    await turn();
    commit();
    expect(await entries()).toEqual(['xy', 'z']);
    expect(said).toContain('xy committed');
    // `z` is written but not synced, so a caller that needs it durable has to request a sync.
    pipeline.whenDurable(operation(said, 'z'));
    expect(said.at(-1)).not.toBe('z committed');
    await turn();
    commit();
    expect(said).toContain('z committed');
    pipeline.whenDurable(operation(said, 'nothing'));
    expect(said.at(-1)).toBe('nothing committed');
  });

  it('fails lost operations newest first, and rewrites entries that already took effect before anything else', async () => {
    const { pipeline, faults, commit, entries, said } = world();
    const opening = new EntryWriter(64);
    write(opening, 'opened');
    pipeline.appendLasting(opening, () => said.push('settled'));
    write(pipeline.main, 'a');
    pipeline.append(pipeline.main, true, operation(said, 'a'));
    pipeline.deferred(1).bytes(Buffer.from('effect'));
    await turn();
    write(pipeline.main, 'b');
    pipeline.append(pipeline.main, true, operation(said, 'b'));
    faults.failNextGroup = noSpace();
    commit();
    expect(said).toEqual(['b lost: no space', 'a lost: no space', 'settled', 'after']);
    write(pipeline.main, 'c');
    pipeline.append(pipeline.main, true, operation(said, 'c'));
    faults.failNextGroup = noSpace();
    commit();
    pipeline.flushDeferred();
    commit();
    write(pipeline.main, 'd');
    pipeline.append(pipeline.main, true, undefined);
    commit();
    expect(await entries()).toEqual(['opened', 'effect', 'd']);
  });

  it('retries a failing journal with small writes, however much was lost, and keeps the order', async () => {
    const { pipeline, journal, faults, commit, entries, said } = world();
    const append = vi.spyOn(journal, 'append');
    const many = 100;
    for (let i = 0; i < many; i++) {
      pipeline.deferred(1).bytes(Buffer.from(`${String(i)} `));
      pipeline.flushDeferred();
    }
    const turns = 200;
    for (let i = many; i < turns; i++) {
      pipeline.deferred(1).bytes(Buffer.from(`${String(i)} `));
      if (i === 150) pipeline.whenDurable(operation(said, 'ack'));
      await turn();
      faults.failNextGroup = noSpace();
      commit();
    }
    expect(append.mock.calls.length).toBeLessThanOrEqual(many + (turns - many) * FIRST_TRY);
    expect(said.filter((one) => one.startsWith('ack'))).toEqual(['ack lost: no space']);
    pipeline.deferred(1).bytes(Buffer.from('last'));
    pipeline.whenDurable(operation(said, 'last'));
    for (let i = 0; i < 20; i++) {
      await turn();
      commit();
    }
    const all = Array.from({ length: turns }, (_, i) => `${String(i)} `).join('');
    expect((await entries()).join('')).toBe(`${all}last`);
    expect(said.at(-1)).toBe('after');
    expect(said).toContain('last committed');
  });

  it('rewrites all lost entries in order before an entry that cannot wait', async () => {
    const { pipeline, faults, commit, entries, said } = world();
    for (const effect of ['one', 'two', 'three']) {
      pipeline.deferred(1).bytes(Buffer.from(effect));
      pipeline.flushDeferred();
    }
    faults.failNextGroup = noSpace();
    commit();
    pipeline.deferred(1).bytes(Buffer.from('four'));
    await turn();
    // The first is tried, and the rest waits for it.
    write(pipeline.main, 'arrival');
    pipeline.append(pipeline.main, true, operation(said, 'arrival'));
    faults.failNextGroup = noSpace();
    commit();
    expect(said).toContain('arrival lost: no space');
    for (let i = 0; i < 5; i++) {
      await turn();
      pipeline.tryAgain();
      commit();
    }
    expect(await entries()).toEqual(['one', 'two', 'three', 'four']);
  });

  it('syncs earlier unsynced entries when the entry that would have synced them is lost', () => {
    const { journal, pipeline, commit, faults, said } = world();
    write(pipeline.main, 'unsynced');
    pipeline.append(pipeline.main, false, undefined);
    commit();
    write(pipeline.main, 'synced');
    pipeline.append(pipeline.main, true, operation(said, 'synced'));
    faults.failNextGroup = noSpace();
    commit();
    pipeline.whenDurable(operation(said, 'durable'));
    expect(said).not.toContain('durable committed');
    pipeline.flushDeferred();
    commit();
    expect(said).toContain('durable committed');
    expect(journal.stats().syncs).toBe(1);
  });

  it('counts the bytes of entries that must be rewritten, however long the journal fails', () => {
    const { pipeline, faults, commit } = world();
    write(pipeline.main, 'x'.repeat(100_000));
    pipeline.appendKept(pipeline.main, { commit: () => undefined });
    for (let i = 0; i < 3; i++) {
      faults.failNextGroup = noSpace();
      commit();
      expect(pipeline.backlogBytes).toBeGreaterThan(100_000);
      expect(pipeline.backlogBytes).toBeLessThan(110_000);
      pipeline.tryAgain();
    }
    commit();
    expect(pipeline.backlogBytes).toBe(0);
  });

  it('refuses side effects once it is closed', () => {
    const { pipeline, said } = world();
    pipeline.close();
    pipeline.deferred(1).bytes(Buffer.from('x'));
    pipeline.syncDeferred(operation(said, 'x'));
    pipeline.flushDeferred();
    expect(said).toEqual(['x lost: The broker is shutting down']);
  });
});
