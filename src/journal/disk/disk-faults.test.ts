import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { FailingFiles } from '../../../test/support/core/failing-files.ts';
import { entryOf, RecordingLog, TestStore } from '../../../test/support/core/disk-store.ts';
import type { OpenStore } from '../../../test/support/core/disk-store.ts';
import { EntryWriter } from '../../core/records/entry-writer.ts';
import { ENTRY_HEADER_BYTES } from '../../core/ports/journal.ts';
import { nodeFiles } from './files/node-files.ts';

let files: FailingFiles;
let log: RecordingLog;
let store: TestStore;

beforeEach(() => {
  files = new FailingFiles(nodeFiles);
  log = new RecordingLog();
  store = new TestStore({ files, log });
});

afterEach(async () => {
  files.heal();
  await store.dispose();
});

async function texts(): Promise<string[]> {
  const open = await store.open();
  const seen = open.replayed.map((entry) => entry.text);
  await open.journal.close();
  return seen;
}

/** Lets the pause after a failed write pass. */
async function afterPause(open: OpenStore): Promise<void> {
  open.clock.advance(200);
  await new Promise((resolve) => setImmediate(resolve));
}

describe('a full disk', () => {
  for (const code of ['ENOSPC', 'EDQUOT']) {
    it(`reports the unwritten entries as lost, and continues when there is space (${code})`, async () => {
      const open = await store.open();
      await open.put('before');
      files.failWrites(code);
      expect(await open.put('lost')).toBeUndefined();
      expect(open.journal.resourceAlarm).toBe('the disk is nearly full (see STORE_MIN_FREE_BYTES)');
      for (let i = 0; i < 5; i++) {
        expect(await open.put('refused at once')).toBeUndefined();
        await afterPause(open);
        expect(await open.put('tried again')).toBeUndefined();
      }
      files.heal();
      await afterPause(open);
      expect(await open.put('after')).toBeDefined();
      open.clock.advance(1000);
      await expect.poll(() => open.journal.resourceAlarm).toBeUndefined();
      await open.journal.close();
      expect(await texts()).toEqual(['before', 'after']);
    });
  }

  it('also refuses the entries that are appended while a refusal is being reported, and then continues', async () => {
    const open = await store.open();
    files.failWrites('ENOSPC');
    expect(await open.put('lost')).toBeUndefined();
    files.heal();
    open.journal.append(entryOf('refused'), true);
    open.onLost = () => void open.journal.append(entryOf('in the report'), true);
    open.clock.advance(100);
    open.onLost = () => undefined;
    const behind = open.put('behind the report');
    await expect.soft(open.journal.flush()).rejects.toMatchObject({ kind: 'unavailable' });
    expect(await behind).toBeUndefined();
    expect(await open.put('after')).toBeDefined();
    await open.journal.close();
    expect(await texts()).toEqual(['after']);
  });

  it('keeps the unsynced entries that were written before', async () => {
    const open = await store.open();
    await open.put('loose', false);
    files.failWrites('ENOSPC');
    expect(await open.put('lost')).toBeUndefined();
    files.heal();
    await afterPause(open);
    await open.put('after');
    store.kill();
    expect(await texts()).toEqual(['loose', 'after']);
  });

  it('continues after the next segment could not be created', async () => {
    const open = await store.open();
    await open.put('a'.repeat(1000));
    files.failCreates('ENOSPC');
    expect(await open.put('b'.repeat(3100))).toBeUndefined();
    files.heal();
    await afterPause(open);
    expect(await open.put('c')).toBeDefined();
    expect(await open.put('d'.repeat(3000))).toBeDefined();
    await open.journal.close();
    expect((await texts()).map((text) => text.slice(0, 1))).toEqual(['a', 'c', 'd']);
  });

  it('does not overwrite the memory of refused entries, which the caller appends again later', async () => {
    const open = await store.open();
    files.failWrites('ENOSPC');
    expect(await open.put('lost')).toBeUndefined();
    const writer = new EntryWriter(undefined, open.journal.arena?.bind(open.journal));
    const refused: { readonly entry: Uint8Array; readonly fill: number }[] = [];
    // These are all appended in one tick, and their loss is reported only at its end.
    for (let fill = 1; fill <= 20; fill++) {
      writer.begin(400_000);
      writer.bytes(Buffer.alloc(400_000, fill));
      const entry = writer.take();
      open.journal.append(entry, false);
      refused.push({ entry, fill });
    }
    for (const { entry, fill } of refused) {
      expect(entry.subarray(ENTRY_HEADER_BYTES).every((byte) => byte === fill)).toBe(true);
    }
  });

  it('does not stop reading', async () => {
    const open = await store.open();
    const position = (await open.put('before'))!;
    files.failWrites('ENOSPC');
    expect(await open.put('lost')).toBeUndefined();
    expect(Buffer.from(await open.journal.read(position, 6)).toString()).toBe('before');
  });

  it('rejects a checkpoint and keeps the last one', async () => {
    const open = await store.open();
    await open.put('one');
    await open.journal.writeCheckpoint(open.journal.position, [Buffer.from('kept')]);
    files.failWrites('ENOSPC');
    await expect(
      open.journal.writeCheckpoint(open.journal.position, [Buffer.from('lost')]),
    ).rejects.toThrow();
    files.heal();
    await open.journal.close();
    const again = await store.open();
    expect(Buffer.from((await again.journal.checkpoint())?.data ?? []).toString()).toBe('kept');
  });

  it('is anticipated by the free-space threshold, which also deletes the spare files', async () => {
    const open = await store.open({ minFreeBytes: 1000 });
    for (let i = 0; i < 12; i++) await open.put('x'.repeat(3000));
    await open.journal.writeCheckpoint(open.journal.position, []);
    await open.journal.writeCheckpoint(open.journal.position, []);
    open.journal.discard(open.journal.extents().slice(0, -1));
    await expect.poll(() => store.names('spare-').length).toBe(8);
    expect(open.journal.resourceAlarm).toBeUndefined();
    files.freeBytes = 999;
    open.clock.advance(1000);
    await expect
      .poll(() => open.journal.resourceAlarm)
      .toBe('the disk is nearly full (see STORE_MIN_FREE_BYTES)');
    await expect.poll(() => store.names('spare-').length).toBe(0);
    expect(await open.put('settling goes on')).toBeDefined();
    await expect
      .poll(() => {
        open.clock.advance(1000);
        return open.resourceAlarms;
      })
      .toBeGreaterThan(1);
    files.freeBytes = 1000;
    await expect
      .poll(() => {
        open.clock.advance(1000);
        return open.journal.resourceAlarm;
      })
      .toBeUndefined();
  });
});

it('names a lack of file descriptors, and keeps its alarm until one is free', async () => {
  const open = await store.open();
  await open.put('a'.repeat(1000));
  files.failCreates('EMFILE');
  const list = vi
    .spyOn(files, 'list')
    .mockRejectedValue(Object.assign(new Error('too many'), { code: 'EMFILE' }));
  expect(await open.put('b'.repeat(3100))).toBeUndefined();
  await vi.waitUntil(() => {
    open.clock.advance(1000);
    return list.mock.calls.length > 2;
  });
  expect(open.journal.resourceAlarm).toContain('no free file descriptor');
  expect(JSON.stringify(log)).toContain('no file descriptor is free');
  expect(JSON.stringify(log)).not.toContain('disk space');
  files.heal();
  list.mockRestore();
  await vi.waitUntil(() => {
    open.clock.advance(1000);
    return open.journal.resourceAlarm === undefined;
  });
  expect(await open.put('c')).toBeDefined();
});

describe('a disk that is nearly full', () => {
  it('counts writes between two polls, both for the alarm and for the room that moves have', async () => {
    files.freeBytes = 41_000;
    const open = await store.open({ minFreeBytes: 40_000 });
    files.freeBytes = 38_000;
    await open.put('x'.repeat(3000));
    await expect.poll(() => open.journal.resourceAlarm).toContain('nearly full');
    expect(open.journal.moveRoomBytes).toBeGreaterThan(24_000);
    for (let i = 0; i < 10; i++) await open.put('x'.repeat(3000));
    expect(open.journal.moveRoomBytes).toBeLessThanOrEqual(0);
  });

  it('deletes freed segments, and keeps spare files again once there is space', async () => {
    const open = await store.open({ minFreeBytes: 1000 });
    for (let i = 0; i < 6; i++) await open.put('x'.repeat(3000));
    await open.journal.writeCheckpoint(open.journal.position, []);
    await open.journal.writeCheckpoint(open.journal.position, []);
    files.freeBytes = 999;
    open.clock.advance(1000);
    await expect
      .poll(() => open.journal.resourceAlarm)
      .toBe('the disk is nearly full (see STORE_MIN_FREE_BYTES)');
    const before = store.names('').length;
    open.journal.discard(open.journal.extents().slice(0, 3));
    await expect.poll(() => store.names('').length).toBe(before - 3);
    expect(store.names('spare-')).toEqual([]);
    files.freeBytes = 1000;
    await expect
      .poll(() => {
        open.clock.advance(1000);
        return open.journal.resourceAlarm;
      })
      .toBeUndefined();
    open.journal.discard(open.journal.extents().slice(0, -1));
    await expect.poll(() => store.names('spare-').length).toBeGreaterThan(0);
  });

  it('has no spare files left from an earlier run', async () => {
    const first = await store.open();
    for (let i = 0; i < 6; i++) await first.put('x'.repeat(3000));
    await first.journal.writeCheckpoint(first.journal.position, []);
    await first.journal.writeCheckpoint(first.journal.position, []);
    first.journal.discard(first.journal.extents().slice(0, 3));
    await first.journal.close();
    expect(store.names('spare-').length).toBe(3);
    files.freeBytes = 999;
    await store.open({ minFreeBytes: 1000 });
    await expect.poll(() => store.names('spare-')).toEqual([]);
  });
});

describe('a discarded extent', () => {
  it('is kept until it is discarded again if the entry that dropped its last reference was lost', async () => {
    const open = await store.open();
    for (let i = 0; i < 6; i++) await open.put('x'.repeat(3000));
    for (let i = 0; i < 2; i++) await open.journal.writeCheckpoint(open.journal.position, []);
    const [first = -1] = open.journal.extents();
    files.failWrites('ENOSPC');
    const lost = open.put('lost');
    open.journal.discard([first]);
    expect(await lost).toBeUndefined();
    const refused = open.put('refused');
    open.journal.discard([first]);
    expect(await refused).toBeUndefined();
    files.heal();
    await afterPause(open);
    await open.put('after');
    await open.journal.flush();
    expect(open.journal.extents()).toContain(first);
    open.journal.discard([first]);
    await open.put('again');
    expect(open.journal.extents()).not.toContain(first);
  });
});

describe('a disk that fails', () => {
  for (const fail of ['write', 'sync'] as const) {
    it(`stops writing until the store is opened again (${fail})`, async () => {
      const open = await store.open();
      await open.put('before');
      // The second entry stays unsynced until the next synced one.
      await open.put('loose', false);
      await open.put('looser', false);
      if (fail === 'write') files.failWrites('EIO', 1);
      else files.failSyncs('EIO', 1);
      expect(await open.put('lost')).toBeUndefined();
      await afterPause(open);
      expect(await open.put('lost too')).toBeUndefined();
      await expect(open.journal.flush()).rejects.toMatchObject({ kind: 'unavailable' });
      await expect(open.journal.writeCheckpoint(open.journal.position, [])).rejects.toThrow();
      expect(open.journal.resourceAlarm).toBe('the store has failed after a disk error');
      expect(
        log.lines.some((line) => line.level === 'error' && line.message.includes('restart the broker')),
      ).toBe(true);
      await open.journal.close();
      const again = await store.open();
      expect(again.replayed.map((entry) => entry.text).slice(0, 3)).toEqual(['before', 'loose', 'looser']);
      expect(await again.put('after')).toBeDefined();
    });
  }
});
