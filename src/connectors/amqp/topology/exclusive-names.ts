/** The names of each connection's exclusive queues, including those being created. An undefined owner is ignored. */
export class ExclusiveNames {
  readonly #byOwner = new Map<number, Set<string>>();

  add(owner: number | undefined, name: string): void {
    if (owner !== undefined)
      this.#byOwner.set(owner, (this.#byOwner.get(owner) ?? new Set<string>()).add(name));
  }

  delete(owner: number | undefined, name: string): void {
    if (owner === undefined) return;
    const names = this.#byOwner.get(owner);
    if (names?.delete(name) === true && names.size === 0) this.#byOwner.delete(owner);
  }

  of(owner: number): readonly string[] {
    return [...(this.#byOwner.get(owner) ?? [])];
  }
}
