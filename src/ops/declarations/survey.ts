// Compares files with a broker's resources and their marks, and finds what needs a closer look. It changes nothing.
import { inSlices } from '../../base/slices.ts';
import type { Declaration } from '../../connectors/kit/declared/declared-kinds.ts';
import { describeError } from '../../core/errors.ts';
import { Kinds } from './kinds.ts';
import { allMarks, claimOf, IMPLIED, keyOf, LEFT_OVER, markOf, type Mark } from './marks.ts';
import { isSameState } from '../../connectors/kit/declared/states.ts';
import { digestOf } from './states.ts';
import type { DeclarationFile, Refusal, Target } from './types.ts';

/** One declaration of one file. */
export interface Item extends Declaration {
  readonly file: string;
  /** See `Mark.claims`. */
  readonly claim: string;
  /** The resource's id at the time of the survey, if it had one. */
  readonly id: string | undefined;
  /** The file has declared it in the same way before. */
  readonly isUnchanged: boolean;
  /** It is unchanged, and so is the resource. */
  readonly isSettled: boolean;
  /** It is implied, and only this file had declared it, so its fields return to their defaults. */
  readonly losesSettings: boolean;
}

/** A resource that these files have declared before, and no longer do. */
export interface Leaving {
  readonly mark: Mark;
  readonly files: readonly string[];
  /** The import of one of these files has skipped something, which may be this resource. */
  readonly mayBeSkipped: boolean;
}

export interface Survey {
  readonly kinds: Kinds;
  /** In the order of creation. */
  readonly items: readonly Item[];
  /** In the order of removal. */
  readonly leaving: readonly Leaving[];
  /** By the key of a resource: the files that declare it now. */
  readonly wanted: ReadonlyMap<string, readonly string[]>;
  /** By the name of a file: how many resources it had declared. */
  readonly markCounts: ReadonlyMap<string, number>;
  readonly refusals: readonly Refusal[];
}

export async function survey(live: Target, files: readonly DeclarationFile[]): Promise<Survey> {
  const names = new Set(files.map(({ name }) => name));
  const marks: Mark[] = [];
  const markCounts = new Map<string, number>();
  await inSlices(allMarks(live.broker.registry), (mark) => {
    const claims = mark.claims.filter(([file]) => names.has(file));
    if (claims.length > 0) marks.push(mark);
    for (const [file] of claims) markCounts.set(file, (markCounts.get(file) ?? 0) + 1);
  });
  const listed = live.groups.filter(({ keys }) => files.some((file) => declaresAny(file, keys)));
  const kinds = await Kinds.load(
    live,
    new Set([...listed.map(({ name }) => name), ...marks.map(({ group }) => group)]),
  );

  const refusals: Refusal[] = [];
  const byRank: Item[][] = [];
  const wanted = new Map<string, string[]>();
  for (const { name: group, keys } of listed)
    for (const file of files.filter((one) => declaresAny(one, keys))) {
      const refuse = (place: string, caught: unknown): void => {
        const error = kinds.errorOf(group, caught);
        const reason = describeError(error.errorCode === 'unexpected' ? caught : error);
        refusals.push({ file: file.name, place, kind: error.kind, reason, isUnchanged: false });
      };
      const needs = new Set(file.gaps?.needs);
      const isOnlyNeeded = ({ kind, definition }: Declaration): boolean =>
        needs.size > 0 && needs.has(`${kind.split('-').at(-1) ?? ''} ${String(definition['name'])}`);
      const add = (declaration: Declaration): void => {
        try {
          const item = itemOf(
            live,
            kinds,
            { file: file.name, isOnlyNeeded: isOnlyNeeded(declaration) },
            declaration,
          );
          (byRank[kinds.get(item.kind).rank] ??= []).push(item);
          if (item.id !== undefined)
            wanted.getOrInsert(keyOf({ kind: item.kind, id: item.id }), []).push(file.name);
        } catch (caught) {
          refuse(declaration.place, caught);
        }
      };
      try {
        await inSlices((await kinds.groups.get(group)?.wanted(file.lists)) ?? [], add);
      } catch (caught) {
        refuse('', caught);
      }
    }

  const leaving = await findLeaving(marks, files, { kinds, wanted });
  return {
    kinds,
    items: byRank.flat(),
    leaving,
    wanted,
    markCounts,
    refusals,
  };
}

async function findLeaving(
  marks: readonly Mark[],
  files: readonly DeclarationFile[],
  { kinds, wanted }: Pick<Survey, 'kinds' | 'wanted'>,
): Promise<readonly Leaving[]> {
  const names = new Set(files.map(({ name }) => name));
  const incomplete = new Set(files.filter(({ gaps }) => gaps?.isIncomplete).map(({ name }) => name));
  const leavingByRank: Leaving[][] = [];
  await inSlices(marks, (mark) => {
    const rank = kinds.find(mark.kind)?.rank;
    const staying = wanted.get(keyOf(mark)) ?? [];
    const gone = mark.claims
      .map(([file]) => file)
      .filter((file) => names.has(file) && !staying.includes(file));
    // The resources of a connector that is switched off stay as they are.
    if (rank !== undefined && gone.length > 0)
      (leavingByRank[rank] ??= []).push({
        mark,
        files: gone,
        mayBeSkipped: gone.some((file) => incomplete.has(file)),
      });
  });
  return leavingByRank.reverse().flat();
}

function declaresAny({ lists }: DeclarationFile, keys: readonly string[]): boolean {
  return keys.some((key) => (lists[key]?.length ?? 0) > 0);
}

function itemOf(
  { broker }: Target,
  kinds: Kinds,
  { file, isOnlyNeeded }: { readonly file: string; readonly isOnlyNeeded: boolean },
  declaration: Declaration,
): Item {
  const { kind, definition } = declaration;
  const isImplied = isOnlyNeeded || declaration.isImplied === true;
  const id = kinds.get(kind).declared.idOf(definition);
  const claim = isImplied ? IMPLIED : digestOf(definition);
  const mark = id === undefined ? undefined : markOf(broker.registry, keyOf({ kind, id }));
  const present = mark === undefined && !isImplied ? undefined : kinds.present({ kind, id });
  const claimed = claimOf(mark, file);
  const isUnchanged = claimed === claim;
  const isSettled =
    present !== undefined &&
    (isImplied
      ? mark === undefined || isUnchanged
      : isUnchanged && mark?.fixedFields === undefined && isSameState(present.state, mark?.state));
  const declaring = (mark?.claims ?? []).filter(([, one]) => one !== IMPLIED && one !== LEFT_OVER);
  // What an import only refers to has moved to another file, which may be applied later.
  const losesSettings = isImplied && !isOnlyNeeded && declaring.length === 1 && declaring[0]?.[0] === file;
  return { ...declaration, file, claim, id, isUnchanged, isSettled, losesSettings };
}
