/**
 * The `cancelled` event of a unary call. A listener that is added after the event is called at once, because a handler may begin
 * late, and must not take messages for a client that has left.
 */
export class Cancellation {
  #listeners: readonly (() => void)[] = [];
  #isCancelled = false;

  on(listener: () => void): void {
    if (this.#isCancelled) listener();
    else this.#listeners = [...this.#listeners, listener];
  }

  off(listener: () => void): void {
    this.#listeners = this.#listeners.filter((one) => one !== listener);
  }

  cancel(): void {
    const listeners = this.#listeners;
    this.#isCancelled = true;
    this.#listeners = [];
    for (const listener of listeners) listener();
  }
}
