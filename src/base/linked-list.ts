/** A value's node in a list. */
export interface Link<T> {
  readonly value: T;
  previous: Link<T> | undefined;
  next: Link<T> | undefined;
}

/**
 * A list in insertion order from which any value can be removed. Unlike a Set, it never keeps a removed value alive
 * (ADR-0020).
 */
export class LinkedList<T> {
  #first: Link<T> | undefined;
  #last: Link<T> | undefined;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get first(): Link<T> | undefined {
    return this.#first;
  }

  push(value: T): Link<T> {
    const link: Link<T> = { value, previous: this.#last, next: undefined };
    if (this.#last === undefined) this.#first = link;
    else this.#last.next = link;
    this.#last = link;
    this.#size++;
    return link;
  }

  /** `link` must come from this list. Does nothing if it was already removed. */
  remove(link: Link<T>): void {
    const { previous, next } = link;
    if (previous !== undefined) previous.next = next;
    else if (link === this.#first) this.#first = next;
    else return;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    link.previous = link.next = undefined;
    this.#size--;
  }

  /** A snapshot of the values. */
  values(): T[] {
    const values: T[] = [];
    for (let link = this.#first; link !== undefined; link = link.next) values.push(link.value);
    return values;
  }
}
