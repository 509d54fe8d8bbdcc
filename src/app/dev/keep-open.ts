import type { Environment } from '../../input/files/variables.ts';

const VARIABLE = 'POLYMQ_KEEP_OPEN_SECONDS';
/** A variable that was forgotten in CI must not hold a job for longer. */
const SECONDS_MAX = 3_600;

/** How long a private broker stays open after a failed test. 0 means not at all. Throws if the variable is not valid. */
export function keepOpenSeconds(environment: Environment): number {
  const text = environment[VARIABLE]?.trim() ?? '';
  if (/^\d*$/.test(text) && Number(text) <= SECONDS_MAX) return Number(text);
  throw new RangeError(`${VARIABLE} must be a whole number of seconds up to ${SECONDS_MAX}, not '${text}'`);
}

/** What `polymq exec` and every kit print when the wait begins. */
export function keepOpenNotice(seconds: number, endpoints: Environment): string {
  // It leads to `/#/trace`. TAP's output would escape a '#'.
  const link = `${endpoints['api'] ?? ''}/trace`;
  return `\nPolymq stays open for ${seconds} s after this failure, or until Ctrl-C. Its traces: ${link}\n`;
}
