import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../../../test/support/harness/folder.ts';
import { STEP_BYTES, writeWhole } from './files.ts';
import { nodeFiles } from './node-files.ts';

it('writeWhole keeps the order of the parts when a file takes several writes', async () => {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const parts = [0.25, 9.5, 0, 7, 0.5].map((steps, i) => Buffer.alloc(steps * STEP_BYTES, `part ${i},`));
  await writeWhole(nodeFiles, folder.path, 'whole', parts);
  expect(readFileSync(join(folder.path, 'whole')).equals(Buffer.concat(parts))).toBe(true);
});
