import type { InitScript } from '../../connectors/kit/lifetime.ts';

/** What went wrong in an init script. A script without `set -e` can succeed although one of its commands was refused. */
export function problemOf({ name, failure, refusal, suspicion }: InitScript): string | undefined {
  if (failure !== undefined)
    return `The init script ${name} failed: ${failure}. ${refusal ?? suspicion ?? ''}`.trimEnd();
  return refusal === undefined
    ? undefined
    : `The init script ${name} ran to its end, but a request failed meanwhile. ${refusal}`;
}
