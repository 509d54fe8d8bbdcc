/** A sorted list that a page can be read from without visiting the items in front of it. */
export interface Listing<T> {
  /** The items in code unit order of their keys, starting at `key` or earlier. */
  readonly from: (key: string) => Iterable<T>;
  readonly keyOf: (item: T) => string;
  /** Whether the item is listed. Absent: all are. */
  readonly includes?: (item: T) => boolean;
}

/** Up to `max` items whose keys follow `after`. `lastKey` is set when more items follow. */
export function readPage<T>(
  { from, keyOf, includes }: Listing<T>,
  after: string,
  max: number,
): { readonly items: readonly T[]; readonly lastKey: string | undefined } {
  const items: T[] = [];
  for (const item of from(after)) {
    if (keyOf(item) <= after || includes?.(item) === false) continue;
    if (items.length === max) return { items, lastKey: keyOf(items[max - 1] as T) };
    items.push(item);
  }
  return { items, lastKey: undefined };
}
