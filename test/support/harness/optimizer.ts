/**
 * Flags of Node.js with which V8 optimizes only code that is thirty times as hot as usual. Most tests end before the optimization of other
 * code has paid for itself. Later versions of Node.js lack the flag, and the tests for arm64 run on one.
 */
export const LATE_OPTIMIZATION =
  process.versions.node.startsWith('20.') && process.env['POLYMQ_TEST_ARM64'] === undefined
    ? ['--interrupt-budget=2000000']
    : [];

/** Those flags, for the brokers of a process that has them itself. A benchmark does not. */
export function inheritedFlags(): string[] {
  return LATE_OPTIMIZATION.filter((flag) => process.execArgv.includes(flag));
}

/** Simulations allocate much that is soon garbage. */
export const LARGE_YOUNG_GENERATION = ['--min-semi-space-size=64', '--max-semi-space-size=64'];
