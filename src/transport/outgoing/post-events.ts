/** The result of a POST, as message events show it. */
export interface PostResult {
  /** Absent: the endpoint did not answer. */
  readonly status?: number | undefined;
  /** Why the endpoint did not answer. */
  readonly reason?: string | undefined;
  /** What the answer says about a failure. */
  readonly detail?: string | undefined;
}

/** An endpoint as message events name it: without its user, password and query, any of which may be a secret. */
export function endpointName(endpoint: string): string {
  return endpoint.replace(/^(https?:\/\/)[^/?#]*@/i, '$1').replace(/[?#].*$/s, '');
}

/** The fields of the `delivered` event of a POST. `attemptsMax` is undefined when there is no limit. */
export function postDetails(
  result: PostResult,
  attempt: number,
  attemptsMax: number | undefined,
): { readonly attempt: number; readonly status: number | undefined; readonly reason: string } {
  // Attempts go on beyond the limit while the dead-letter target is missing.
  const limit = attemptsMax === undefined || attempt > attemptsMax ? '' : ` of ${attemptsMax}`;
  return { attempt, status: result.status, reason: `${describe(result)}, attempt ${attempt}${limit}` };
}

/** The fields of the `delivered` event for a handler that is unavailable, which uses up no attempt. */
export function waitDetails(result: PostResult): {
  readonly status: number | undefined;
  readonly reason: string;
} {
  return {
    status: result.status,
    reason: `${describe(result)}; the message waits until the handler is available`,
  };
}

function describe({ status, reason = '', detail = '' }: PostResult): string {
  if (status === undefined) return `endpoint did not answer (${reason})`;
  return `endpoint answered ${status}${detail === '' ? '' : ` (${detail})`}`;
}
