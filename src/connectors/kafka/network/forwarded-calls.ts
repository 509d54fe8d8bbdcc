import { deserialize, serialize } from 'node:v8';
import type { Placement, RoutingTarget } from '../../../core/ports/placement.js';
import { KafkaError } from '../wire/errors.js';
import { LeaderCall, type Codec } from '../../kit/forwarding/leader-call.js';

type Answer = { readonly result: unknown } | { readonly code: number; readonly message: string };

export interface ForwardedCalls<Call> {
  /** Rejects with `unavailable` while the target has no leader. */
  readonly call: (target: RoutingTarget, call: Call, signal?: AbortSignal) => Promise<unknown>;
  readonly stop: () => void;
}

/** A `LeaderCall` that keeps Kafka's error codes. Calls and results are data that `structuredClone` can copy. */
export function forwardCalls<Call>(
  placement: Placement,
  service: string,
  run: (call: Call, signal?: AbortSignal) => Promise<unknown>,
): ForwardedCalls<Call> {
  const leader = new LeaderCall<Call, Answer>(placement, {
    name: service,
    request: cloneCodec(),
    answer: cloneCodec(),
    async run(call, signal) {
      try {
        return { result: await run(call, signal) };
      } catch (caught) {
        if (caught instanceof KafkaError) return { code: caught.code, message: caught.message };
        throw caught;
      }
    },
  });
  return {
    stop: leader.stop,
    async call(target, call, signal) {
      if (placement.isHere(target)) return run(call, signal);
      const answer = await leader.call(target, call, signal);
      if ('result' in answer) return answer.result;
      throw new KafkaError(answer.code, answer.message);
    },
  };
}

function cloneCodec<T>(): Codec<T> {
  // Decodes a copy, because the result's bytes would be views of a buffer that the link reuses.
  return { encode: serialize, decode: (bytes) => deserialize(Buffer.from(bytes)) as T };
}
