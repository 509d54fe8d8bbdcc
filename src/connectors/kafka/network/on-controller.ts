import { BrokerError } from '../../../core/errors.js';
import { notLeader } from '../../../core/ports/leadership.js';
import { ON_CONTROLLER } from '../../../core/ports/placement.js';
import type { ServerContext } from '../../kit/hosting/protocol.js';
import { forwardCalls } from './forwarded-calls.js';

/** Takes and returns data that `structuredClone` can copy. `signal` fires when the caller no longer waits. */
type Operation = (request: never, signal?: AbortSignal) => Promise<unknown>;

export interface ControllerService<Operations> {
  /** They run on the controller's leader, whichever node calls them. They reject with `unavailable` while there is none. */
  readonly operations: Operations;
  stop(): void;
}

/**
 * Makes the operations of a coordinator, which keeps its state on the controller's leader, callable from every node. Once that state is in
 * the partitions, `moved` returns the operations that reach it there.
 */
export function onController<Operations extends { readonly [Name in keyof Operations]: Operation }>(
  { placement, nodes }: Pick<ServerContext, 'placement' | 'nodes'>,
  service: string,
  local: Operations,
  moved?: () => Operations | undefined,
): ControllerService<Operations> {
  if (nodes === undefined) return { operations: local, stop: () => undefined };
  const run = async (name: string, request: unknown, signal?: AbortSignal): Promise<unknown> => {
    if (!Object.hasOwn(local, name))
      throw new BrokerError('unavailable', `The controller's leader does not know ${service}.${name}`);
    // Many answers and refusals come from memory alone, so nothing else would notice that another leader has taken over meanwhile.
    return local[name as keyof Operations](request as never, signal).finally(() => {
      if (!nodes.leadsController) throw notLeader();
    });
  };
  const through = (call: typeof run): Operations => {
    const entries = Object.keys(local).map((name) => [name, call.bind(undefined, name)]);
    return Object.fromEntries(entries) as Operations;
  };
  const { call, stop } = forwardCalls<[string, unknown]>(placement, service, ([name, request], signal) =>
    run(name, request, signal),
  );
  const forward: typeof run = (name, request, signal) =>
    moved?.()?.[name as keyof Operations](request as never, signal) ??
    call(ON_CONTROLLER, [name, request], signal);
  return { operations: through(forward), stop };
}
