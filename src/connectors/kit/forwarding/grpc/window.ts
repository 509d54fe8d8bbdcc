import { ROUTED_LIMITS } from './methods.ts';

interface Sent {
  readonly weight: number;
  readonly accepted: (() => void) | undefined;
}

/** Flow control for one direction of a stream: tracks the messages that the other node has not yet delivered. */
export class Window {
  readonly #sent: Sent[] = [];
  #bytes = 0;

  /** The number of messages that the other node has not yet delivered. */
  get size(): number {
    return this.#sent.length;
  }

  get isFull(): boolean {
    return this.#bytes > ROUTED_LIMITS.windowBytes;
  }

  sent(message: Uint8Array, accepted?: () => void): void {
    const weight = message.length + ROUTED_LIMITS.messageOverheadBytes;
    this.#sent.push({ weight, accepted });
    this.#bytes += weight;
  }

  /** Applies the payload of a `Kind.taken` record. */
  taken(record: Buffer): void {
    for (const { weight, accepted } of this.#sent.splice(0, record.readUInt32LE())) {
      this.#bytes -= weight;
      accepted?.();
    }
  }
}
