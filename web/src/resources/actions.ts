import { api } from '../api/client.ts';
import type { ActionReport } from '../api/gen/responses.ts';

export interface DryRunRequest {
  readonly action: ActionReport['action'];
  readonly kind: string;
  readonly id?: string;
  readonly definition?: object;
  readonly inFlight?: boolean;
}

/** Asks the broker what an action on a resource would do. */
export function dryRun(body: DryRunRequest, signal: AbortSignal): Promise<ActionReport> {
  return api('dry-runs', { body, signal });
}

/** Performs an action on a resource, and asks the broker to say what it has done. */
export function reported(
  path: string,
  method: 'POST' | 'PATCH' | 'DELETE',
  body?: object,
): Promise<{ readonly report: ActionReport }> {
  return api(`${path}?report=true`, { method, body });
}
