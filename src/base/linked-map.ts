import { LinkedList, type Link } from './linked-list.ts';

/** Entries in one internal Map. A Map holds at most 2^24 entries, and rehashing a large one blocks the event loop. */
const SEGMENT_ENTRIES_MAX = 2 ** 20;

type Entry<K, V> = readonly [key: K, value: V];
type Segment<K, V> = Map<K, Link<Entry<K, V>>>;

/**
 * A map in order of writing, for caches and time windows that evict their oldest entry.
 *
 * A plain Map is a poor fit for that: deleted entries leave holes at its front, and every new iterator walks over all of them. Here
 * finding the oldest entry takes constant time, and the number of entries is limited only by memory.
 */
export class LinkedMap<K, V> {
  readonly #order = new LinkedList<Entry<K, V>>();
  /** New keys go into the last segment. Empty segments are dropped. */
  readonly #segments: Segment<K, V>[] = [];
  readonly #segmentEntriesMax: number;

  constructor(segmentEntriesMax = SEGMENT_ENTRIES_MAX) {
    this.#segmentEntriesMax = segmentEntriesMax;
  }

  get size(): number {
    return this.#order.size;
  }

  /** The entry that was written longest ago. */
  get oldest(): Entry<K, V> | undefined {
    return this.#order.first?.value;
  }

  get(key: K): V | undefined {
    return this.#linkOf(key)?.value[1];
  }

  #linkOf(key: K): Link<Entry<K, V>> | undefined {
    for (const segment of this.#segments) {
      const link = segment.get(key);
      if (link !== undefined) return link;
    }
    return undefined;
  }

  /** Makes the entry the newest, also when the key was present. */
  set(key: K, value: V): void {
    this.delete(key);
    let segment = this.#segments.at(-1);
    if (segment === undefined || segment.size >= this.#segmentEntriesMax) {
      segment = new Map();
      this.#segments.push(segment);
    }
    segment.set(key, this.#order.push([key, value]));
  }

  delete(key: K): boolean {
    for (const segment of this.#segments) {
      const link = segment.get(key);
      if (link === undefined) continue;
      segment.delete(key);
      this.#order.remove(link);
      if (segment.size === 0) this.#segments.splice(this.#segments.indexOf(segment), 1);
      return true;
    }
    return false;
  }

  /** Evicts the oldest entries until at most `size` are left. */
  trim(size: number): void {
    for (let entry = this.oldest; entry !== undefined && this.size > size; entry = this.oldest)
      this.delete(entry[0]);
  }

  /** Oldest first. The loop body may delete the current key, but no other. */
  *keys(): Generator<K> {
    for (const [key] of this) yield key;
  }

  /** Oldest first. The loop body may delete the current entry, but no other. */
  [Symbol.iterator](): Generator<Entry<K, V>> {
    return valuesFrom(this.#order.first);
  }

  /** The entries that were written after the one with this key. None if the key is absent. */
  after(key: K): Generator<Entry<K, V>> {
    return valuesFrom(this.#linkOf(key)?.next);
  }
}

function* valuesFrom<T>(first: Link<T> | undefined): Generator<T> {
  for (let link = first; link !== undefined;) {
    const { value, next } = link;
    yield value;
    link = next;
  }
}
