import { ownedCopy } from '../../base/memory/owned-bytes.ts';
import { BrokerError } from '../../core/errors.ts';
import { FrameKind } from './frames.ts';
import type { PeerWindow } from './peer-window.ts';

export interface StreamSendQueueParts {
  /** Sends a body in frames that are numbered from `part`. Resolves with the next frame number. */
  readonly send: (kind: FrameKind, body: Uint8Array | undefined, part: number) => Promise<number>;
  readonly window: PeerWindow;
  readonly failed: (error: BrokerError) => void;
}

/**
 * Sends the data, end and probe frames of one end of a stream in order. The stream's credit limits how much can wait
 * here.
 */
export class StreamSendQueue {
  readonly #parts: StreamSendQueueParts;
  #part = 0;
  #waiting = 0;
  #last = Promise.resolve();
  #dropped = false;

  constructor(parts: StreamSendQueueParts) {
    this.#parts = parts;
  }

  /** Resolves when everything that is queued now has been sent or dropped. */
  get flushed(): Promise<void> {
    return this.#last;
  }

  /**
   * Resolves when the writer may reuse the chunk. If other streams have filled the peer's window, the chunk is copied
   * and queued, because a blocked writer would conclude that its own peer is not reading.
   */
  data(chunk: Uint8Array): Promise<void> {
    if (this.#waiting === 0 && this.#parts.window.hasRoom) return this.#track(this.#sendData(chunk));
    const copy = ownedCopy(chunk);
    this.#enqueue(() => this.#sendData(copy));
    return Promise.resolve();
  }

  /** The end frame is numbered like data, so that the loss of earlier data, or of this frame, is detected. */
  end(): void {
    this.#enqueue(async () => {
      this.#part = await this.#parts.send(FrameKind.end, undefined, this.#part);
    });
  }

  /** `body` is called only when the probe is actually sent, so that its numbers are current. */
  probe(body: () => Uint8Array): void {
    this.#enqueue(async () => {
      await this.#parts.send(FrameKind.probe, body(), this.#part);
    });
  }

  /** Discards the queued frames. */
  drop(): void {
    this.#dropped = true;
  }

  async #sendData(chunk: Uint8Array): Promise<void> {
    const { window, send } = this.#parts;
    this.#part = await window.pass(chunk.byteLength, () => send(FrameKind.data, chunk, this.#part));
  }

  #enqueue(step: () => Promise<void>): void {
    void this.#track(this.#last.then(() => (this.#dropped ? undefined : step())));
  }

  #track(step: Promise<void>): Promise<void> {
    this.#waiting++;
    const done = step.finally(() => this.#waiting--);
    this.#last = done.catch((error: unknown) => this.#parts.failed(BrokerError.from(error)));
    return done;
  }
}
