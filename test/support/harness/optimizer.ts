/**
 * Flags of Node.js with which V8 fully optimizes only code that is thirty times as hot as usual. Most tests end before the optimization of
 * other code has paid for itself.
 */
export const LATE_OPTIMIZATION = ['--invocation-count-for-turbofan=90000'];

/** Those flags, for the brokers of a process that has them itself. A benchmark does not. */
export function inheritedFlags(): string[] {
  return LATE_OPTIMIZATION.filter((flag) => process.execArgv.includes(flag));
}

/** Simulations allocate much that is soon garbage. */
export const LARGE_YOUNG_GENERATION = ['--min-semi-space-size=64', '--max-semi-space-size=64'];
