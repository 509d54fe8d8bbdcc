import type { Clock, Timer } from '../../base/clock.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Frame } from './frames.ts';

/** The error for a gap in the frames, which means that a NATS connection between the two nodes broke. */
export function partLost(): BrokerError {
  return new BrokerError('unavailable', 'Part of a message between nodes was lost in transit');
}

/** Reassembles one request or reply from its frames. */
export class Assembly {
  readonly #parts: Uint8Array[] = [];
  bytes = 0;
  /** Discards the assembly if the remaining frames do not arrive in time. */
  timer: Timer | undefined;

  /** Copies the frame's payload. Returns false if it is not the next frame in order. */
  add({ part, payload }: Frame): boolean {
    if (part !== this.#parts.length) return false;
    this.#parts.push(Buffer.from(payload));
    this.bytes += payload.byteLength;
    return true;
  }

  whole(): Uint8Array {
    const [first] = this.#parts;
    return this.#parts.length === 1 && first !== undefined ? first : Buffer.concat(this.#parts);
  }
}

export interface AssembliesLimits {
  /** The total size of all incomplete requests. */
  readonly bytesMax: number;
  /** How long all frames of one request may take to arrive. */
  readonly timeoutMs: number;
}

/** The requests from other nodes whose frames have not all arrived yet. */
export class Assemblies {
  readonly #limits: AssembliesLimits;
  readonly #clock: Clock;
  readonly #open = new Map<string, Assembly>();
  #bytes = 0;

  constructor(limits: AssembliesLimits, clock: Clock) {
    this.#limits = limits;
    this.#clock = clock;
  }

  /**
   * Returns the whole request if this was its last frame. Throws `unavailable` if a frame was lost or the size limit is
   * reached.
   */
  add(key: string, frame: Frame): Uint8Array | undefined {
    const known = this.#open.get(key);
    const assembly = known ?? new Assembly();
    if (!assembly.add(frame)) {
      this.#forget(key, assembly);
      throw partLost();
    }
    this.#bytes += frame.payload.byteLength;
    const tooMuch = this.#bytes > this.#limits.bytesMax;
    if (!frame.last && !tooMuch) {
      if (known === undefined) this.#await(key, assembly);
      return undefined;
    }
    this.#open.set(key, assembly);
    this.#forget(key, assembly);
    if (tooMuch)
      throw new BrokerError('unavailable', 'Too many requests from other nodes are arriving at once');
    return assembly.whole();
  }

  clear(): void {
    for (const { timer } of this.#open.values()) timer?.cancel();
    this.#open.clear();
    this.#bytes = 0;
  }

  /** Starts the timeout that discards a request whose sender stopped in the middle of it. */
  #await(key: string, assembly: Assembly): void {
    this.#open.set(key, assembly);
    assembly.timer = this.#clock.after(this.#limits.timeoutMs, () => this.#forget(key, assembly));
  }

  #forget(key: string, assembly: Assembly): void {
    if (this.#open.get(key) !== assembly) return;
    // A pending timer would keep the frames in memory.
    assembly.timer?.cancel();
    this.#open.delete(key);
    this.#bytes -= assembly.bytes;
  }
}
