/** Whether a map has exactly these entries, in this order. Values are compared by identity. */
export function hasEntries<Key, Value>(
  map: ReadonlyMap<Key, Value>,
  entries: readonly (readonly [Key, Value])[],
): boolean {
  if (map.size !== entries.length) return false;
  if (map.size === 0) return true;
  let at = 0;
  for (const key of map.keys()) {
    const entry = entries[at++];
    if (entry?.[0] !== key || entry[1] !== map.get(key)) return false;
  }
  return true;
}
