/**
 * Assigns creation times. A creation time distinguishes a resource from an earlier one of the same
 * name, so two resources of one name never get the same time, however quickly they follow each
 * other.
 */
export class CreationTimes {
  /** The last times of names that could be created again within the same millisecond. */
  readonly #recent = new Map<string, number>();
  #sweptAt = 0;

  /** The time for a resource made `now`, in Unix ms. */
  of(kind: string, id: string, now: number): number {
    if (now !== this.#sweptAt)
      for (const [name, time] of this.#recent) if (time < now) this.#recent.delete(name);
    this.#sweptAt = now;
    const name = `${kind}/${id}`;
    const time = Math.max(now, (this.#recent.get(name) ?? 0) + 1);
    this.#recent.set(name, time);
    return time;
  }
}
