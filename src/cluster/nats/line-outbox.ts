import { BrokerError } from '../../core/errors.js';
import { FrameKind } from './frames.js';
import type { PeerWindow } from './peer-window.js';

export interface LineOutboxParts {
  /** Sends a body from this part on; resolves with the part that comes next. */
  readonly send: (kind: FrameKind, body: Uint8Array | undefined, part: number) => Promise<number>;
  readonly window: PeerWindow;
  readonly failed: (error: BrokerError) => void;
}

/** What one end of a stream says in order, one after the other: data, its end, and probes. The stream's credit bounds what waits here. */
export class LineOutbox {
  readonly #parts: LineOutboxParts;
  #part = 0;
  #waiting = 0;
  #last = Promise.resolve();
  #dropped = false;

  constructor(parts: LineOutboxParts) {
    this.#parts = parts;
  }

  /** Resolves when all that waits now is sent or given up. */
  get flushed(): Promise<void> {
    return this.#last;
  }

  /** Resolves when the chunk is the writer's again. Other streams do not hold a writer up: it could not tell that from a peer who does not read. */
  data(chunk: Uint8Array): Promise<void> {
    if (this.#waiting === 0 && this.#parts.window.hasRoom) return this.#follow(this.#sendData(chunk));
    const copy = Buffer.from(chunk);
    this.#behind(() => this.#sendData(copy));
    return Promise.resolve();
  }

  /** Counted with the data: a loss in front of it shows, and its own. */
  end(): void {
    this.#behind(async () => {
      this.#part = await this.#parts.send(FrameKind.end, undefined, this.#part);
    });
  }

  /** `body` is asked for when it is the probe's turn. */
  probe(body: () => Uint8Array): void {
    this.#behind(async () => {
      await this.#parts.send(FrameKind.probe, body(), this.#part);
    });
  }

  /** What waits is not sent any more. */
  drop(): void {
    this.#dropped = true;
  }

  async #sendData(chunk: Uint8Array): Promise<void> {
    const { window, send } = this.#parts;
    this.#part = await window.pass(chunk.byteLength, () => send(FrameKind.data, chunk, this.#part));
  }

  #behind(step: () => Promise<void>): void {
    void this.#follow(this.#last.then(() => (this.#dropped ? undefined : step())));
  }

  #follow(step: Promise<void>): Promise<void> {
    this.#waiting++;
    const done = step.finally(() => this.#waiting--);
    this.#last = done.catch((error: unknown) => this.#parts.failed(BrokerError.from(error)));
    return done;
  }
}
