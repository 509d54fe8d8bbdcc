// Says which file, import or variable gave each declaration of a configuration.
import { readEntries } from '../../ops/config/read-value.ts';
import { isList, type Setting } from '../../ops/config/setting.ts';
import type { Source } from '../../ops/config/source.ts';
import type { ImportGaps } from '../../ops/declarations/types.ts';
import { SETTINGS } from '../settings.ts';

/**
 * The checked entries of each list that a source has, by the setting's key, in the form that they have in `Config`. It covers the kinds
 * `declarations` and `pairs`. An empty list is left out, and so is one that a variable or a flag has replaced.
 */
export type Declarations = ReadonlyMap<string, readonly unknown[]>;

/**
 * A source with what it declares by itself. A resource that several sources declare is in each of them, and once in `Config`, where
 * an import's fields are merged with those of the other sources. `path` is as the user wrote it.
 */
export type DeclarationSource = { readonly declarations: Declarations } & (
  | { readonly kind: 'file' | 'import'; readonly path: string; readonly gaps?: ImportGaps | undefined }
  /** The variables and the flags together. */
  | { readonly kind: 'environment' }
);

export interface PlacedSource {
  readonly path: string;
  readonly source: Source;
  readonly gaps?: ImportGaps;
}

interface Sources {
  readonly files: readonly PlacedSource[];
  readonly imports: readonly PlacedSource[];
  /** The source, other than an import, whose value of a setting is in force. */
  readonly winnerOf: (setting: Setting) => Source | undefined;
}

/** The files in their order, then the imports in theirs, and last the environment. The configuration must be valid. */
export function declarationSources({ files, imports, winnerOf }: Sources): readonly DeclarationSource[] {
  return [
    ...files.map(({ path, source }) => ({
      kind: 'file' as const,
      path,
      declarations: declarationsOf((setting) => (winnerOf(setting)?.name === 'file' ? source : undefined)),
    })),
    ...imports.map(({ path, source, gaps }) => ({
      kind: 'import' as const,
      path,
      gaps,
      declarations: declarationsOf(() => source),
    })),
    {
      kind: 'environment',
      declarations: declarationsOf((setting) => {
        const winner = winnerOf(setting);
        return winner?.name === 'flag' || winner?.name === 'environment' ? winner : undefined;
      }),
    },
  ];
}

function declarationsOf(sourceOf: (setting: Setting) => Source | undefined): Declarations {
  const declarations = new Map<string, readonly unknown[]>();
  for (const setting of SETTINGS.filter(isList)) {
    const written = sourceOf(setting)?.valueOf(setting);
    if (written === undefined) continue;
    const entries = readEntries(setting, written)?.checked;
    if (entries === undefined)
      throw new Error(`A source of a valid configuration has an invalid ${setting.key}`);
    if (entries.length > 0) declarations.set(setting.key, entries);
  }
  return declarations;
}
