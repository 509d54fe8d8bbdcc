// Stripping the types of the whole product takes seconds, so the processes that load its source share Node's compile cache.
// Import this file first, or with `node --import`.
import { enableCompileCache } from 'node:module';
import { join } from 'node:path';

enableCompileCache(join(import.meta.dirname, '../../../node_modules/.cache/compiled-source'));
