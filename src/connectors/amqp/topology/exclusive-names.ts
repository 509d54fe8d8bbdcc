/** The names of each connection's exclusive queues, including those being created. An undefined id is ignored. */
export class ExclusiveNames {
  readonly #byConnection = new Map<number, Set<string>>();

  add(connectionId: number | undefined, name: string): void {
    if (connectionId !== undefined)
      this.#byConnection.set(
        connectionId,
        (this.#byConnection.get(connectionId) ?? new Set<string>()).add(name),
      );
  }

  delete(connectionId: number | undefined, name: string): void {
    if (connectionId === undefined) return;
    const names = this.#byConnection.get(connectionId);
    if (names?.delete(name) === true && names.size === 0) this.#byConnection.delete(connectionId);
  }

  of(connectionId: number): readonly string[] {
    return [...(this.#byConnection.get(connectionId) ?? [])];
  }
}
