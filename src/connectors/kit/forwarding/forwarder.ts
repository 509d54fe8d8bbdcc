import {
  ON_CONTROLLER,
  type NodeStream,
  type Placement,
  type RoutingTarget,
} from '../../../core/ports/placement.ts';
import type { LeaseHolder } from '../../../core/reclaim-types.ts';

/** What a connector does on the leader's side. The bytes are in the connector's encoding: see `http.ts` and `grpc/records.ts`. */
export interface ForwardedHandlers {
  /** Answers a request from another node. `signal` fires when that node cancels the request or disconnects. */
  call(request: Uint8Array, signal: AbortSignal, caller: LeaseHolder): Promise<Uint8Array>;
  /** Serves a stream from another node, and resolves when it has finished with it. */
  stream?(stream: NodeStream, caller: LeaseHolder): Promise<void>;
  /** Called when this node may have gained or lost the leadership of a partition. */
  leadershipChanged(): void;
}

/**
 * Forwards one connector's requests to the leader of their routing target, and serves the requests that other nodes forward here.
 * During a failover, `Placement` holds a request until a leader accepts it. One that may have reached a leader is sent again only by
 * `repeatIfInterrupted`.
 */
export class Forwarder {
  readonly #placement: Placement;
  readonly #service: string;
  readonly #unregister: readonly (() => void)[];
  /** Requests from other nodes that are running here. */
  readonly #running = new Set<Promise<unknown>>();
  readonly #drainListeners = new Set<() => void>();
  #isDraining = false;

  /** `service` names the connector between nodes, so it must be the same in every release. */
  constructor(placement: Placement, service: string, handlers: ForwardedHandlers) {
    this.#placement = placement;
    this.#service = service;
    const call = (request: Uint8Array, signal: AbortSignal, caller: LeaseHolder): Promise<Uint8Array> => {
      const answer = handlers.call(request, signal, caller).finally(() => this.#running.delete(answer));
      this.#running.add(answer);
      return answer;
    };
    this.#unregister = [
      placement.serve(service, {
        deliversMessages: true,
        call,
        ...(handlers.stream && { stream: handlers.stream.bind(handlers) }),
      }),
      placement.watch(() => handlers.leadershipChanged()),
    ];
  }

  get isDraining(): boolean {
    return this.#isDraining;
  }

  /** Whether a request for this target must be forwarded. A request without a target runs on the node that received it. */
  isRemote(target: RoutingTarget | undefined): boolean {
    return target !== undefined && !this.#placement.isHere(target);
  }

  /** Whether a request must go through `call` or `open`. On the controller's leader, they wait until its earlier changes are confirmed. */
  mustRoute(target: RoutingTarget | undefined): boolean {
    return this.isRemote(target) || (target === ON_CONTROLLER && this.#placement.confirmed() !== undefined);
  }

  /**
   * Returns the leader's answer, or undefined if this node has become the leader or `signal` has fired. Rejects with `unavailable` when
   * no leader is found in time, and with the code `outcome-unknown` when the connection to it is lost.
   */
  async call(
    target: RoutingTarget,
    request: Uint8Array,
    signal?: AbortSignal,
  ): Promise<Uint8Array | undefined> {
    try {
      signal?.throwIfAborted();
      const answer = await this.#placement.call(this.#service, target, request, signal);
      return answer === 'here' ? undefined : answer;
    } catch (error) {
      if (signal?.aborted === true) return undefined;
      throw error;
    }
  }

  /** Opens a stream to the leader. Returns undefined if this node has become the leader, and rejects like `call`. */
  async open(target: RoutingTarget): Promise<NodeStream | undefined> {
    const stream = await this.#placement.open(this.#service, target);
    return stream === 'here' ? undefined : stream;
  }

  /** Waits for `work`, which could outlast a shutdown. Calls `end` if this node is draining, or starts to drain meanwhile. */
  async endOnDrain<T>(work: Promise<T>, end: () => void): Promise<T> {
    if (this.#isDraining) end();
    this.#drainListeners.add(end);
    try {
      return await work;
    } finally {
      this.#drainListeners.delete(end);
    }
  }

  /** Ends the work given to `endOnDrain`. Resolves when the requests from other nodes that are running now have been answered. */
  async drain(): Promise<void> {
    this.#isDraining = true;
    for (const end of this.#drainListeners) end();
    await Promise.allSettled(this.#running);
  }

  stop(): void {
    void this.drain();
    for (const unregister of this.#unregister) unregister();
  }
}
