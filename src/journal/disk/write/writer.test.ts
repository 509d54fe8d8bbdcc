import { afterEach, beforeEach, expect, it } from 'vitest';
import { entryOf, TestStore, type OpenStore } from '../../../../test/support/core/disk-store.ts';
import { nextTurn } from '../../../base/turn.ts';
import type { FileLayer } from '../files/file-layer.ts';
import { nodeFiles } from '../files/node-files.ts';

const EXTENT_BYTES = 256 << 10;
const LARGE = 'x'.repeat(100_000);

/** The writes of large entries that are held back. Each function starts one and resolves when it has finished. */
const held: (() => Promise<void>)[] = [];

const files: FileLayer = {
  ...nodeFiles,
  open: async (path, mode) => {
    const file = await nodeFiles.open(path, mode);
    const write = file.write.bind(file);
    file.write = (buffers, offset, durable, done) => {
      const go = (): Promise<void> =>
        new Promise((resolve) =>
          write(buffers, offset, durable, (error) => {
            done(error);
            resolve();
          }),
        );
      if (buffers.some(({ length }) => length === entryOf(LARGE).length)) held.push(go);
      else void go();
    };
    return file;
  },
};

let store: TestStore;
let open: OpenStore;

/** Appends two large entries in two ticks, and waits until both writes are held back. */
beforeEach(async () => {
  store = new TestStore({ files, extentBytes: EXTENT_BYTES });
  open = await store.open();
  await open.put('first');
  for (const count of [1, 2]) {
    open.journal.append(entryOf(LARGE), true);
    await expect.poll(() => held.length, { timeout: 10_000 }).toBe(count);
  }
});

afterEach(async () => {
  for (const go of held.splice(0)) await go();
  await store.dispose();
});

it('writes a large batch concurrently with the previous one, and reports them in order', async () => {
  const before = open.committedBelow;
  await held.pop()?.();
  expect(open.committedBelow).toBe(before);
  await held.pop()?.();
  expect(open.committedBelow).toBe(open.journal.position);
});

it('keeps the file of a full segment open for a batch that was overtaken', async () => {
  await held.pop()?.();
  const rolled = open.put('y'.repeat(90_000));
  // Gives the thread pool enough time to run any close that was requested.
  for (let trip = 0; trip < 20; trip++) await Promise.all([nextTurn(), nodeFiles.list(store.directory)]);
  await held.pop()?.();
  expect(await rolled).toBeDefined();
  await open.journal.close();
  expect((await store.open()).replayed.map(({ text }) => text[0])).toEqual(['f', 'x', 'x', 'y']);
});
