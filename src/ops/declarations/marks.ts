// What the store remembers of declarations: which file has declared a resource, and which version of a file was applied last.
import type { Definition } from '../../connectors/kit/resources/resources.ts';
import { readPage } from '../../connectors/kit/resources/listing.ts';
import type { RegistryEntry, RegistryView } from '../../core/registry/types.ts';

export const MARK_KIND = 'polymq.declared-resource';
export const FILE_KIND = 'polymq.declaration-file';

const MARKS_PER_READ = 200;

/** The claim of a file that no longer declares the resource, which could not be removed yet. */
export const LEFT_OVER = '';
/** The claim of a file that only needs the resource to exist. */
export const IMPLIED = '*';

/** Stored for each declared resource. */
export interface Mark {
  readonly kind: string;
  readonly id: string;
  /** The name of its `KindGroup`. */
  readonly group: string;
  /** For people, because the resource may be gone. */
  readonly name: string;
  /** By the name of a file: the digest of its declaration, `IMPLIED` or `LEFT_OVER`. */
  readonly claims: readonly (readonly [file: string, claim: string])[];
  /** Its state when it was last made as declared. */
  readonly state: Definition;
  /** See `Present.isTemporary`. */
  readonly isTemporary?: true | undefined;
  /** The fields in which it differs from its declaration, and which only creating it again would change. */
  readonly fixedFields?: readonly string[] | undefined;
}

/** Stored for each file. */
export interface FileRecord {
  /** The digests of the versions that were applied, the present one last. */
  readonly versions: readonly string[];
  /** When the present version was written and when it was applied, in Unix ms. */
  readonly writtenAt: number;
  readonly appliedAt: number;
  /** It came with a node's configuration, and not with `polymq apply`. */
  readonly isConfigured: boolean;
  readonly path?: string | undefined;
}

export function keyOf({ kind, id }: { readonly kind: string; readonly id: string }): string {
  return `${kind} ${id}`;
}

export function markOf(registry: RegistryView, key: string): Mark | undefined {
  return registry.get<Mark>(MARK_KIND, key)?.value;
}

export function claimOf(mark: Mark | undefined, file: string): string | undefined {
  return mark?.claims.find(([name]) => name === file)?.[1];
}

/** The files that still declare the resource, or need it. */
export function declaringFiles(mark: Mark | undefined): readonly string[] {
  return (mark?.claims ?? []).filter(([, claim]) => claim !== LEFT_OVER).map(([file]) => file);
}

/** The iteration may be paused. */
export function* allMarks(registry: RegistryView): Iterable<Mark> {
  const entries = {
    from: (key: string) => registry.scan<Mark>(MARK_KIND, key),
    keyOf: ({ key }: { readonly key: string }) => key,
  };
  for (let after = ''; ;) {
    const { items, lastKey } = readPage<RegistryEntry<Mark>>(entries, after, MARKS_PER_READ);
    for (const { value } of items) yield value;
    if (lastKey === undefined) return;
    after = lastKey;
  }
}
