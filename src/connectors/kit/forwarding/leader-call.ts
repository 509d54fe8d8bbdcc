import type { Placement, RoutingTarget } from '../../../core/ports/placement.js';

export interface Codec<T> {
  encode(value: T): Uint8Array;
  decode(bytes: Uint8Array): T;
}

export const TEXT_CODEC: Codec<string> = {
  encode: (text) => Buffer.from(text),
  decode: (bytes) => Buffer.from(bytes).toString(),
};

/** Undefined travels as no bytes. */
function jsonCodec<T>(): Codec<T> {
  return {
    encode: (value) => TEXT_CODEC.encode(value === undefined ? '' : JSON.stringify(value)),
    decode: (bytes) => (bytes.length === 0 ? undefined : JSON.parse(TEXT_CODEC.decode(bytes))) as T,
  };
}

/** The name and the encodings must stay the same in every release, because nodes of two releases call each other during an upgrade. */
export interface LeaderService<Request, Answer> {
  readonly name: string;
  /** Default: JSON. */
  readonly request?: Codec<Request>;
  /** Default: JSON. */
  readonly answer?: Codec<Answer>;
  /** `signal` fires when the caller no longer waits. A `BrokerError` reaches another node with its kind and text. */
  run(request: Request, signal?: AbortSignal): Answer | Promise<Answer>;
}

/** A function that runs on the node that leads a routing target, whichever node calls it. It serves other nodes until `stop`. */
export class LeaderCall<Request, Answer> {
  readonly stop: () => void;
  readonly #placement: Placement;
  readonly #service: Required<LeaderService<Request, Answer>>;

  constructor(placement: Placement, given: LeaderService<Request, Answer>) {
    const service = { request: jsonCodec<Request>(), answer: jsonCodec<Answer>(), ...given };
    this.#placement = placement;
    this.#service = service;
    this.stop = placement.serve(service.name, {
      call: async (body, signal) =>
        service.answer.encode(await service.run(service.request.decode(body), signal)),
    });
  }

  /** Rejects like `Placement.call`. */
  async call(target: RoutingTarget, request: Request, signal?: AbortSignal): Promise<Answer> {
    const service = this.#service;
    const bytes = await this.#placement.call(
      service.name,
      target,
      () => service.request.encode(request),
      signal,
    );
    return bytes === 'here' ? service.run(request, signal) : service.answer.decode(bytes);
  }
}
