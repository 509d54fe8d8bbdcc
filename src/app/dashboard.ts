import { existsSync } from 'node:fs';
import { join } from 'node:path';

const beside = join(import.meta.dirname, '../web');

/** The folder of the built dashboard: next to the compiled code, or in `dist` when run from source. */
export const DASHBOARD = existsSync(beside) ? beside : join(import.meta.dirname, '../../dist/web');
