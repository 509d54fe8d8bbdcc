import { onTestFinished } from 'vitest';

/** Errors are everyday life in a simulation, and their stacks a fifth of its time. A seed that fails is run again alone, with them. */
export function withoutStacks(): void {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  onTestFinished(() => void (Error.stackTraceLimit = stackTraceLimit));
}
