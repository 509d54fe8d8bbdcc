import { ROUTED_LIMITS } from './methods.js';

interface Sent {
  readonly weight: number;
  readonly accepted: (() => void) | undefined;
}

/** The messages that went to the other node and were not taken there yet. */
export class Window {
  readonly #sent: Sent[] = [];
  #bytes = 0;

  get isFull(): boolean {
    return this.#bytes > ROUTED_LIMITS.windowBytes;
  }

  sent(message: Uint8Array, accepted?: () => void): void {
    const weight = message.length + ROUTED_LIMITS.messageOverheadBytes;
    this.#sent.push({ weight, accepted });
    this.#bytes += weight;
  }

  /** `record`: the bytes of a `taken`. */
  taken(record: Buffer): void {
    for (const { weight, accepted } of this.#sent.splice(0, record.readUInt32LE())) {
      this.#bytes -= weight;
      accepted?.();
    }
  }
}
