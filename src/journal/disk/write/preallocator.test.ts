import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { FailingFiles } from '../../../../test/support/core/failing-files.ts';
import { entryOf, TestStore } from '../../../../test/support/core/disk-store.ts';
import { nodeFiles } from '../files/node-files.ts';
import { verifyStore } from '../recovery/verify.ts';

const EXTENT_BYTES = 64 * 1024;
/** For this extent size: the size of one zero fill, and the gap that is left before it. */
const FILL_BYTES = 1024;
const MARGIN_BYTES = 128;

let files: FailingFiles;
let store: TestStore;

beforeEach(() => {
  files = new FailingFiles(nodeFiles);
  store = new TestStore({ files, extentBytes: EXTENT_BYTES });
});

afterEach(async () => {
  files.heal();
  await store.dispose();
});

function segmentBytes(): number {
  return store.read(store.names('segment-')[0] ?? '').length;
}

describe('the zero fill ahead of small batches', () => {
  it('extends the file before the entries do, and is not replayed', async () => {
    const open = await store.open();
    for (let i = 0; i < 10; i++) await open.put(`entry ${i}`);
    await expect.poll(segmentBytes).toBeGreaterThan(FILL_BYTES);
    const before = segmentBytes();
    await open.put('over zeros');
    expect(segmentBytes()).toBe(before);
    store.kill();
    expect(await verifyStore(store.directory)).toMatchObject({ torn: undefined, damages: [] });
    const again = await store.open();
    expect(again.replayed.map((entry) => entry.text)).toEqual([
      ...Array.from({ length: 10 }, (_, i) => `entry ${i}`),
      'over zeros',
    ]);
  });

  it('continues to the end of the segment and in later segments', async () => {
    const open = await store.open();
    const texts = Array.from({ length: 300 }, (_, i) => String(i).padEnd(700, 'x'));
    for (const text of texts) await open.put(text);
    expect(files.fills).toBeGreaterThan(100);
    expect(store.names('segment-').length).toBeGreaterThan(3);
    store.kill();
    expect((await store.open()).replayed.map((entry) => entry.text)).toEqual(texts);
  });

  it('delays only the batch that would reach into it', async () => {
    files.holdFills();
    const open = await store.open();
    await open.put('first');
    expect(files.fills).toBe(1);
    expect(await open.put('in front')).toBeDefined();
    const held = open.journal.append(entryOf('x'.repeat(MARGIN_BYTES * 2)), true);
    await files.idle();
    expect(open.committedBelow).toBeLessThan(held);
    files.releaseFills();
    await expect.poll(() => open.committedBelow).toBeGreaterThan(held);
    store.kill();
    expect((await store.open()).replayed.map((entry) => entry.text.length)).toEqual([5, 8, MARGIN_BYTES * 2]);
  });

  it('finishes before the file is closed', async () => {
    files.holdFills();
    const open = await store.open();
    await open.put('first');
    let closed = false;
    const closing = open.journal.close().then(() => (closed = true));
    await files.idle();
    expect(closed).toBe(false);
    files.releaseFills();
    await closing;
    expect((await store.open()).replayed.map((entry) => entry.text)).toEqual(['first']);
  });

  it('is given up for a segment when the disk is full', async () => {
    files.failFills('ENOSPC');
    const open = await store.open();
    for (let i = 0; i < 20; i++) expect(await open.put('still taken')).toBeDefined();
    expect(files.fills).toBe(1);
  });

  it('stops all writing if its sync fails, because earlier writes may be lost too', async () => {
    files.holdFills();
    const open = await store.open();
    await open.put('first');
    files.failSyncs('EIO', 1);
    files.releaseFills();
    await files.idle();
    expect(await open.put('refused')).toBeUndefined();
    await expect(open.journal.flush()).rejects.toMatchObject({ kind: 'unavailable' });
  });

  it('is skipped while batches are large', async () => {
    store = new TestStore({ files, extentBytes: 64 * EXTENT_BYTES });
    const open = await store.open();
    for (let i = 0; i < 20; i++) await open.put('small');
    await files.idle();
    for (let i = 0; i < 40; i++) await open.put('x'.repeat(100_000));
    await files.idle();
    const before = files.fills;
    for (let i = 0; i < 40; i++) await open.put('x'.repeat(100_000));
    expect(files.fills).toBe(before);
  });
});
