import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';

const TABLE = 'test/support/cluster/lease-calls.ts';
const OPTIONS =
  '--ignoreConfig --noEmit --allowImportingTsExtensions --strict --skipLibCheck --module nodenext --types node'.split(
    ' ',
  );

// The check of types leaves the tests out, and this table is complete only if it compiles.
it('has a case for every call on a lease or a lock', { timeout: 120_000 }, () => {
  const command = ['node_modules/@typescript/native/bin/tsc', ...OPTIONS, TABLE];
  const { stdout, status } = spawnSync(process.execPath, command, { encoding: 'utf8' });
  expect({ stdout, status }).toEqual({ stdout: '', status: 0 });
});
