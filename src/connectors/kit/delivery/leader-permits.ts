import type { NodeStream, Placement, RoutingTarget } from '../../../core/ports/placement.ts';

const GRANTED = Uint8Array.of(1);
const NO_REQUEST = new Uint8Array(0);

type Release = (() => void) & {
  /** The id of the other node that has granted the permit. */
  readonly leader?: string | undefined;
};

interface PermitService {
  /** It must stay the same in every release. */
  readonly name: string;
  readonly target: RoutingTarget;
  /** Whether a caller says which permit it wants. */
  readonly hasRequest: boolean;
  /** Runs on the leader. It may resolve with undefined once the signal has fired. */
  take(signal: AbortSignal, request: Uint8Array): Promise<Release | undefined>;
}

/**
 * Locks or slots that the leader of a target grants. Another node holds one by keeping a stream to that leader open, so those of a failed
 * node are freed. A new leader does not know what was granted before.
 */
export class LeaderPermits {
  /** Stops granting to the other nodes. */
  readonly close: () => void;
  readonly #placement: Placement;
  readonly #service: PermitService;

  constructor(placement: Placement, service: PermitService) {
    this.#placement = placement;
    this.#service = service;
    this.close = placement.serve(service.name, { stream: (stream) => this.#grant(stream) });
  }

  /** Resolves with undefined if the signal fires or the leader fails first. Rejects like `Placement.open`. */
  async take(signal: AbortSignal, request: Uint8Array = NO_REQUEST): Promise<Release | undefined> {
    const { name, target, hasRequest } = this.#service;
    const stream = this.#placement.owns(target) ? 'here' : await this.#placement.open(name, target);
    if (stream === 'here') return this.#service.take(signal, request);
    const release = (): void => stream.abort();
    signal.addEventListener('abort', release);
    if (hasRequest) await stream.write(request).catch(release);
    const answer = signal.aborted ? undefined : await readFrom(stream);
    signal.removeEventListener('abort', release);
    if (answer !== undefined) return Object.assign(release, { leader: stream.leader });
    release();
    return undefined;
  }

  async #grant(stream: NodeStream): Promise<void> {
    const request = this.#service.hasRequest ? await readFrom(stream) : NO_REQUEST;
    if (request === undefined) return;
    const gone = new AbortController();
    const ended = readFrom(stream).then(() => gone.abort());
    const release = await this.#service.take(gone.signal, request);
    if (release === undefined) return;
    await Promise.allSettled([stream.write(GRANTED), ended]);
    release();
  }
}

function readFrom(stream: NodeStream): Promise<Uint8Array | undefined> {
  return stream.read().catch(() => undefined);
}
