import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

const TABLE = 'test/support/cluster/lease-calls.ts';

// The check of types leaves the tests out, and this table is complete only if it compiles.
it('has a case for every call on a lease or a lock', { timeout: 120_000 }, async () => {
  const options = [
    '--ignoreConfig',
    '--noEmit',
    '--strict',
    '--skipLibCheck',
    '--module',
    'nodenext',
    '--types',
    'node',
  ];
  const compiled = promisify(execFile)(process.execPath, [
    'node_modules/typescript-native/bin/tsc',
    ...options,
    TABLE,
  ]);
  expect(
    (await compiled.catch((failure: { stdout: string }) => ({ stdout: `Failed: ${failure.stdout}` }))).stdout,
  ).toBe('');
});
