import { nextTurn } from '../../base/turn.ts';
import type { KeyedKind } from '../../core/ports/partition-state.ts';
import type { RegistryEntry, RegistryView } from '../../core/registry/types.ts';
import { routingKeyOf } from './keys.ts';

/** A slice takes no further record once its values have this many characters. */
const SLICE_CHARS_MAX = 256 * 1024;

export interface Selection {
  readonly kinds: readonly KeyedKind[];
  readonly hasKey: (routingKey: string) => boolean;
  /** The most records that one turn of the event loop reads. */
  readonly entriesMax: number;
}

/** Yields the selected records. The registry may change between two slices. */
export async function* recordSlices(
  registry: RegistryView,
  selection: Selection,
): AsyncGenerator<readonly RegistryEntry[]> {
  for (const kind of selection.kinds) {
    for (let from: string | undefined = ''; from !== undefined;) {
      const { entries, next } = readSlice(registry, kind, from, selection);
      if (entries.length > 0) yield entries;
      if (next !== undefined) await nextTurn();
      from = next;
    }
  }
}

function readSlice(
  registry: RegistryView,
  kind: KeyedKind,
  from: string,
  { hasKey, entriesMax }: Selection,
): { readonly entries: readonly RegistryEntry[]; readonly next: string | undefined } {
  const entries: RegistryEntry[] = [];
  let next = from;
  let chars = 0;
  for (let read = 0; read < entriesMax && chars < SLICE_CHARS_MAX; read++) {
    const [entry] = registry.scan(kind.kind, next);
    if (entry === undefined) return { entries, next: undefined };
    next = `${entry.key}\0`;
    if (hasKey(routingKeyOf(kind, entry.key))) {
      entries.push(entry);
      chars += JSON.stringify(entry.value).length;
    } else if (kind.routedBy === 'prefix') {
      // `0` is the character after `/`, so this skips all records with the same prefix.
      next = next.replace(/\/.*/s, '0');
    }
  }
  return { entries, next };
}
