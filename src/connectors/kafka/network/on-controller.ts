import { deserialize, serialize } from 'node:v8';
import { BrokerError } from '../../../core/errors.js';
import { notLeader } from '../../../core/ports/leadership.js';
import { ON_CONTROLLER } from '../../../core/ports/placement.js';
import type { ServerContext } from '../../kit/hosting/protocol.js';
import { KafkaError } from '../wire/errors.js';

/** Takes and returns data that `structuredClone` can copy. `signal` fires when the caller no longer waits. */
type Operation = (request: never, signal?: AbortSignal) => Promise<unknown>;

type Answer = { readonly result: unknown } | { readonly code: number; readonly message: string };

export interface ControllerService<Operations> {
  /** They run on the controller's leader, whichever node calls them. They reject with `unavailable` while there is none. */
  readonly operations: Operations;
  stop(): void;
}

/** Makes the operations of a coordinator, which keeps its state on the controller's leader, callable from every node. */
export function onController<Operations extends { readonly [Name in keyof Operations]: Operation }>(
  { placement, nodes }: Pick<ServerContext, 'placement' | 'nodes'>,
  service: string,
  local: Operations,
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
  if (placement === undefined) return { operations: through(run), stop: () => undefined };
  const stop = placement.serve(service, {
    async call(body, signal) {
      // A copy, because the request's bytes would be views of a buffer that the link reuses.
      const [name, request] = deserialize(Buffer.from(body)) as [string, unknown];
      try {
        return serialize({ result: await run(name, request, signal) } satisfies Answer);
      } catch (caught) {
        if (caught instanceof KafkaError) return serialize({ code: caught.code, message: caught.message });
        throw caught;
      }
    },
  });
  const forward = async (name: string, request: unknown, signal?: AbortSignal): Promise<unknown> => {
    const bytes = placement.isHere(ON_CONTROLLER)
      ? 'here'
      : await placement.call(service, ON_CONTROLLER, serialize([name, request]), signal);
    if (bytes === 'here') return run(name, request, signal);
    const answer = deserialize(Buffer.from(bytes)) as Answer;
    if ('result' in answer) return answer.result;
    throw new KafkaError(answer.code, answer.message);
  };
  return { operations: through(forward), stop };
}
