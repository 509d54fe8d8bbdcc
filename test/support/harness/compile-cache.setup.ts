import { flushCompileCache } from 'node:module';
import { afterAll } from 'vitest';
import './compile-cache.ts';

// Node writes the cache when a process exits, but vitest kills its workers.
afterAll(() => flushCompileCache());
