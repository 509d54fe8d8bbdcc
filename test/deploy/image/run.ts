// Runs the tests of this folder. scripts/test-image.ts runs this in its own mount and network namespaces, with Vitest's arguments.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { outputOf, PROJECT, run, usePrivatePodman } from './workspace.ts';

// A tool that ignores its endpoint would call the real AWS, so there must be no way out.
if (outputOf('ip', ['-oneline', 'route', 'show', 'default']) !== '')
  throw new Error('These tests need a network namespace without a route out. Use `npm run test:image`.');
usePrivatePodman();
run('ip', ['link', 'set', 'lo', 'up']);

const vitest = [
  join(PROJECT, 'node_modules/vitest/vitest.mjs'),
  'run',
  '--config=test/deploy/image/vitest.config.ts',
];
const { status } = spawnSync(process.execPath, [...vitest, ...process.argv.slice(2)], {
  cwd: PROJECT,
  stdio: 'inherit',
});
// This also removes containers that an interrupted run left in the storage.
for (const id of outputOf('podman', ['ps', '--all', '--external', '--quiet']).split('\n').filter(Boolean))
  run('podman', ['rm', '--force', '--time=0', id]);
process.exitCode = status ?? 1;
