import { notLeader } from '../../../core/ports/leadership.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';

/** `signal` fires when the caller no longer waits. */
type Operation = (request: never, signal?: AbortSignal) => Promise<unknown>;

/**
 * In a cluster with one partition, makes a coordinator's operations reject with `unavailable` once this node no longer leads.
 * Many answers and refusals come from memory alone, so nothing else would notice that another leader has taken over meanwhile.
 */
export function whileLeading<Operations extends { readonly [Name in keyof Operations]: Operation }>(
  { nodes }: Pick<ServerContext, 'nodes'>,
  operations: Operations,
): Operations {
  if (nodes === undefined) return operations;
  const run = async (name: string, request: never, signal?: AbortSignal): Promise<unknown> =>
    operations[name as keyof Operations](request, signal).finally(() => {
      if (!nodes.leadsController) throw notLeader();
    });
  const entries = Object.keys(operations).map((name) => [name, run.bind(undefined, name)]);
  return Object.fromEntries(entries) as Operations;
}
