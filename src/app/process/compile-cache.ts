import { enableCompileCache } from 'node:module';

/**
 * Test suites start `polymq dev` many times, so it keeps its compiled code in Node's cache (ADR-0045).
 * Call this after v8-settings.ts has run: V8 accepts cached code only under the flags that it was compiled with.
 */
export function cacheCompiledCode([command]: readonly string[]): void {
  if (command === 'dev') enableCompileCache();
}
