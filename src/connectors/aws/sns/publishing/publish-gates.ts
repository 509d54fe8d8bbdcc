/** Counts an archived topic's active publishers, and blocks new ones while a replay switches to live. */
interface Gate {
  inside: number;
  /** Set while the gate is closed. Resolves when it reopens. */
  closed: Promise<void> | undefined;
  /** Called when the last active publisher leaves. */
  empty: (() => void) | undefined;
}

/** A read-write lock for each archived topic. Publishers share it, and a replay takes it alone to switch to live messages. */
export class PublishGates {
  readonly #gates = new Map<string, Gate>();
  /** Called when a topic's last publisher has left. */
  onIdle: ((topic: string) => void) | undefined;

  /** Call before routing an archived topic's messages, and call `leave` once they are stored or rejected. */
  async enter(topic: string): Promise<void> {
    const gate = this.#gateOf(topic);
    while (gate.closed !== undefined) await gate.closed;
    gate.inside++;
  }

  leave(topic: string): void {
    const gate = this.#gateOf(topic);
    gate.inside--;
    if (gate.inside > 0) return;
    gate.empty?.();
    if (gate.closed === undefined) this.#gates.delete(topic);
    this.onIdle?.(topic);
  }

  /** Waits for the active publishers, then runs `work` while publishing to the topic is paused. */
  async exclusively<T>(topic: string, work: () => Promise<T>): Promise<T> {
    const gate = this.#gateOf(topic);
    while (gate.closed !== undefined) await gate.closed;
    let open = (): void => undefined;
    gate.closed = new Promise((resolve) => (open = resolve));
    try {
      if (gate.inside > 0) await new Promise<void>((resolve) => (gate.empty = resolve));
      return await work();
    } finally {
      gate.closed = undefined;
      gate.empty = undefined;
      open();
    }
  }

  #gateOf(topic: string): Gate {
    let gate = this.#gates.get(topic);
    if (gate === undefined) {
      gate = { inside: 0, closed: undefined, empty: undefined };
      this.#gates.set(topic, gate);
    }
    return gate;
  }
}
