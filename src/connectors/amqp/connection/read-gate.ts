import type { Duplex } from 'node:stream';
import { AMQP_LIMITS } from '../config.js';
import type { PublishScheduler } from './publish-scheduler.js';

/** What the frames of a publish take besides its body and properties, roughly. */
const FRAMING_BYTES = 64;

/**
 * Backpressure on a client: its socket is paused while the broker has no room, and while it waits
 * behind other publishers.
 */
export class ReadGate {
  readonly #socket: Duplex;
  readonly #scheduler: PublishScheduler;
  #open = true;
  #hasBudget = true;
  #isOverQuota = false;
  #isWaiting = false;
  #isBehind = false;
  #isReading = true;
  /** The bytes that the client has published in one iteration of the event loop. */
  #publishedBytes = 0;
  #iteration = -1;

  constructor(socket: Duplex, scheduler: PublishScheduler) {
    this.#socket = socket;
    this.#scheduler = scheduler;
  }

  /** False while the client is blocked. Waiting behind other publishers does not count. */
  get open(): boolean {
    return this.#open && this.#hasBudget && !this.#isOverQuota;
  }

  /** Whether the session has room for what the client sends. */
  set(open: boolean): void {
    this.#open = open;
    this.#apply();
  }

  /** Whether the broker's memory for partly received bodies has room. */
  setBudget(hasRoom: boolean): void {
    this.#hasBudget = hasRoom;
    this.#apply();
  }

  /** For a pause that the user's quota asks for. */
  async closeDuring(pause: Promise<void>): Promise<void> {
    this.#isOverQuota = true;
    this.#apply();
    await pause;
    this.#isOverQuota = false;
    this.#apply();
  }

  /** Whether enough input is waiting for the connection's slice. */
  setBehind(isBehind: boolean): void {
    this.#isBehind = isBehind;
    this.#apply();
  }

  /** Counts a complete publish. Acknowledgements and the parts of a large body are read without waiting. */
  countPublish(bytes: number): void {
    if (this.#isWaiting) return;
    const iteration = this.#scheduler.iteration();
    if (iteration !== this.#iteration) this.#publishedBytes = 0;
    this.#iteration = iteration;
    this.#publishedBytes += bytes + FRAMING_BYTES;
    if (this.#publishedBytes < AMQP_LIMITS.publishBytesPerTick) return;
    this.#isWaiting = true;
    this.#apply();
    this.#scheduler.wait(() => {
      this.#isWaiting = false;
      this.#apply();
    });
  }

  #apply(): void {
    const reads = this.open && !this.#isWaiting && !this.#isBehind;
    if (reads === this.#isReading) return;
    this.#isReading = reads;
    if (reads) this.#socket.resume();
    else this.#socket.pause();
  }
}
