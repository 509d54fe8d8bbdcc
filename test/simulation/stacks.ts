import { onTestFinished } from 'vitest';

/**
 * Errors are frequent in a simulation, and capturing their stacks takes a fifth of its time. To get them, run a failing
 * seed alone.
 */
export function withoutStacks(): void {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  onTestFinished(() => void (Error.stackTraceLimit = stackTraceLimit));
}
