import type { MessageEvent } from '../../core/ports/observer.ts';

/** The failures that happen before a request is sent. */
const BEFORE_SENDING = /ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UNREACH|CERT|PROXY_TUNNEL/;

type Transit = Pick<MessageEvent, 'transit'>;

/** The result of a POST, as message events show it. */
export interface PostResult {
  /** Absent: the endpoint did not answer. */
  readonly status?: number | undefined;
  /** Why the endpoint did not answer. */
  readonly reason?: string | undefined;
  /** False: the settings forbid the endpoint's address. */
  readonly allowed?: boolean | undefined;
  readonly unsent?: boolean;
  /** What the answer says about a failure. */
  readonly detail?: string | undefined;
}

/** An endpoint as message events name it: without its user, password and query, any of which may be a secret. */
export function endpointName(endpoint: string): string {
  return endpoint.replace(/^(https?:\/\/)[^/?#]*@/i, '$1').replace(/[?#].*$/s, '');
}

/** An endpoint as the list of problems names it. The path is left out too, because many webhooks have their secret there. */
export function endpointOrigin(endpoint: string): string {
  return URL.canParse(endpoint) ? new URL(endpoint).origin : 'its endpoint';
}

/** A failure as the list of problems shows it. The body of an error page is left out, because it may quote the request. */
export function postError(result: PostResult): string {
  const isFunctionError = result.status !== undefined && result.status < 300;
  return describe(isFunctionError ? result : { ...result, detail: undefined });
}

/** The fields of the `delivered` event of a POST. `attemptsMax` is undefined when there is no limit. */
export function postDetails(
  result: PostResult,
  attempt: number,
  attemptsMax: number | undefined,
): Transit & { readonly attempt: number; readonly status: number | undefined; readonly reason: string } {
  // Attempts go on beyond the limit while the dead-letter target is missing.
  const limit = attemptsMax === undefined || attempt > attemptsMax ? '' : ` of ${attemptsMax}`;
  return {
    attempt,
    status: result.status,
    transit: transitOf(result),
    reason: `${describe(result)}, attempt ${attempt}${limit}`,
  };
}

/** The fields of the `delivered` event for a handler that is unavailable, which uses up no attempt. */
export function waitDetails(result: PostResult): Transit & {
  readonly status: number | undefined;
  readonly reason: string;
} {
  return {
    status: result.status,
    transit: 'unreached',
    reason: `${describe(result)}; the message waits until the handler is available`,
  };
}

function transitOf({ status, reason = '', allowed, unsent }: PostResult): Transit['transit'] {
  if (status !== undefined) return undefined;
  return allowed === false || unsent === true || BEFORE_SENDING.test(reason) ? 'unreached' : 'unanswered';
}

function describe({ status, reason = '', detail = '' }: PostResult): string {
  if (status === undefined) return `endpoint did not answer (${reason})`;
  return `endpoint answered ${status}${detail === '' ? '' : ` (${detail})`}`;
}
