import type { Duplex } from 'node:stream';

/** Back-pressure on a client: its socket is read, or left alone until there is room again. */
export class ReadGate {
  readonly #socket: Duplex;
  #open = true;
  #hasBudget = true;

  constructor(socket: Duplex) {
    this.#socket = socket;
  }

  get open(): boolean {
    return this.#open && this.#hasBudget;
  }

  /** Whether the session has room for what the client sends. */
  set(open: boolean): void {
    const wasOpen = this.open;
    this.#open = open;
    this.#apply(wasOpen);
  }

  /** Whether the broker's memory for partly received bodies has room. */
  setBudget(hasRoom: boolean): void {
    const wasOpen = this.open;
    this.#hasBudget = hasRoom;
    this.#apply(wasOpen);
  }

  #apply(wasOpen: boolean): void {
    if (this.open === wasOpen) return;
    if (this.open) this.#socket.resume();
    else this.#socket.pause();
  }
}
