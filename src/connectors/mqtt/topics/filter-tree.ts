import { hasWildcards } from './filters.ts';

/** Of a filter with wildcards, as in Mosquitto. It bounds the tree's depth, and what one subscription can cost. */
export const FILTER_LEVELS_MAX = 200;

/** The values of one filter, one for each owner. */
export interface FilterEntries<Owner, Value> {
  readonly filter: string;
  readonly values: Map<Owner, Value>;
}

class Level<Entries> {
  children: Map<string, Level<Entries>> | undefined;
  entries: Entries | undefined;
}

/** Finds the filters that match a topic. A filter without wildcards costs one look-up in a map, however many levels it has. */
export class FilterTree<Owner, Value> {
  readonly #byFilter = new Map<string, FilterEntries<Owner, Value>>();
  readonly #root = new Level<FilterEntries<Owner, Value>>();
  /** The number of values. */
  size = 0;
  /** Rises when a filter gets its first value or loses its last. */
  version = 0;
  /** Called when a filter gets its first value or loses its last. */
  onFiltersChange: (() => void) | undefined;

  filters(): Iterable<string> {
    return this.#byFilter.keys();
  }

  valuesOf(filter: string): Iterable<Value> {
    return this.#byFilter.get(filter)?.values.values() ?? [];
  }

  set(filter: string, owner: Owner, value: Value): void {
    const { values } = this.#byFilter.get(filter) ?? this.#open(filter);
    if (!values.has(owner)) this.size++;
    values.set(owner, value);
  }

  delete(filter: string, owner: Owner): void {
    const values = this.#byFilter.get(filter)?.values;
    if (values?.delete(owner) !== true) return;
    this.size--;
    if (values.size > 0) return;
    this.#byFilter.delete(filter);
    this.version++;
    this.onFiltersChange?.();
    if (hasWildcards(filter)) prune(this.#root, filter.split('/'), 0);
  }

  /** `topic` has no wildcards. */
  match(topic: string): FilterEntries<Owner, Value>[] {
    const exact = this.#byFilter.get(topic);
    const found = exact === undefined ? [] : [exact];
    collect(this.#root, topic, 0, found);
    return found;
  }

  #open(filter: string): FilterEntries<Owner, Value> {
    const entries = { filter, values: new Map<Owner, Value>() };
    this.#byFilter.set(filter, entries);
    this.version++;
    this.onFiltersChange?.();
    if (!hasWildcards(filter)) return entries;
    let level = this.#root;
    for (const name of filter.split('/')) {
      const children = (level.children ??= new Map<string, typeof level>());
      level = children.get(name) ?? new Level();
      children.set(name, level);
    }
    level.entries = entries;
    return entries;
  }
}

/** The topic's levels from the index `from` on are still to be matched. Beyond its length, there are none. */
function collect<Entries>(level: Level<Entries>, topic: string, from: number, found: Entries[]): void {
  const { children, entries } = level;
  const isAtEnd = from > topic.length;
  if (isAtEnd && entries !== undefined) found.push(entries);
  if (children === undefined) return;
  // A filter that begins with a wildcard does not match a topic that begins with `$` [MQTT-4.7.2-1].
  const takesWildcards = from > 0 || !topic.startsWith('$');
  const rest = takesWildcards ? children.get('#')?.entries : undefined;
  if (rest !== undefined) found.push(rest);
  if (isAtEnd) return;
  const slash = topic.indexOf('/', from);
  const to = slash < 0 ? topic.length : slash;
  const named = children.get(topic.slice(from, to));
  if (named !== undefined) collect(named, topic, to + 1, found);
  const any = takesWildcards ? children.get('+') : undefined;
  if (any !== undefined) collect(any, topic, to + 1, found);
}

/** Removes a filter, and returns whether its level is empty then. */
function prune<Entries>(level: Level<Entries>, names: readonly string[], depth: number): boolean {
  const name = names[depth];
  const child = name === undefined ? undefined : level.children?.get(name);
  if (name === undefined) level.entries = undefined;
  else if (child !== undefined && prune(child, names, depth + 1)) level.children?.delete(name);
  if (level.children?.size === 0) level.children = undefined;
  return level.entries === undefined && level.children === undefined;
}
