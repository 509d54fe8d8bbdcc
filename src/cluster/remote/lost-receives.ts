/**
 * Tracks the receives that are still running at a leader although their link has ended. Their node repeats them, and each
 * repeat must wait until the lost attempt's messages are requeued. The repeat would otherwise miss a parked message, or get
 * a group's messages out of order.
 */
export class LostReceives {
  readonly #byNode = new Map<string, Promise<unknown>>();

  /** `requeued` resolves when the messages are back, and never rejects. */
  add(node: string, requeued: Promise<unknown>): void {
    const all = Promise.all([this.#byNode.get(node), requeued]).then(() => {
      if (this.#byNode.get(node) === all) this.#byNode.delete(node);
    });
    this.#byNode.set(node, all);
  }

  /** Starts a receive of this node, at once unless it has to wait. */
  after<T>(node: string, start: () => Promise<T>): Promise<T> {
    return this.#byNode.get(node)?.then(start) ?? start();
  }
}
