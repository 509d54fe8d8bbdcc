// Runs new seeds of the simulations on one core: `npm run fault -- simulation amqp --seeds 3000`.
// The size of the young generation can be set only when a process starts, so this starts search.ts.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { LARGE_YOUNG_GENERATION } from '../support/harness/optimizer.ts';

const command = [...LARGE_YOUNG_GENERATION, join(import.meta.dirname, 'search.ts'), ...process.argv.slice(2)];
process.exitCode = spawnSync(process.execPath, command, { stdio: 'inherit' }).status ?? 1;
