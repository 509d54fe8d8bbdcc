import { deserialize, serialize } from 'node:v8';
import type { Placement, RoutingTarget } from '../../../core/ports/placement.js';
import { KafkaError } from '../wire/errors.js';

type Answer = { readonly result: unknown } | { readonly code: number; readonly message: string };

export interface ForwardedCalls<Call> {
  /** Rejects with `unavailable` while the target has no leader. */
  readonly call: (target: RoutingTarget, call: Call, signal?: AbortSignal) => Promise<unknown>;
  readonly stop: () => void;
}

/** Lets every node call `run` on a target's leader. Calls and results are data that `structuredClone` can copy. */
export function forwardCalls<Call>(
  placement: Placement,
  service: string,
  run: (call: Call, signal?: AbortSignal) => Promise<unknown>,
): ForwardedCalls<Call> {
  const stop = placement.serve(service, {
    async call(body, signal) {
      // A copy, because the request's bytes would be views of a buffer that the link reuses.
      const call = deserialize(Buffer.from(body)) as Call;
      try {
        return serialize({ result: await run(call, signal) } satisfies Answer);
      } catch (caught) {
        if (caught instanceof KafkaError) return serialize({ code: caught.code, message: caught.message });
        throw caught;
      }
    },
  });
  return {
    stop,
    async call(target, call, signal) {
      const bytes = placement.isHere(target)
        ? 'here'
        : await placement.call(service, target, serialize(call), signal);
      if (bytes === 'here') return run(call, signal);
      const answer = deserialize(Buffer.from(bytes)) as Answer;
      if ('result' in answer) return answer.result;
      throw new KafkaError(answer.code, answer.message);
    },
  };
}
