// An update is a JSON merge patch: `null` returns a field to its default, and removes an entry of a map.
import { invalidArgument } from '../../../core/errors.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import type { KindDescription } from './resource-kinds.ts';

type Path = readonly string[];

/** The fields that an update returns to their defaults, and the entries of maps that it removes. */
export class ClearedFields {
  static readonly NONE = new ClearedFields([]);
  readonly #paths: readonly Path[];

  constructor(paths: readonly Path[]) {
    this.#paths = paths;
  }

  /** The names of those at the top of the definition or, with a name, in that map or structure. */
  namesIn(...parent: Path): readonly string[] {
    return this.#paths.flatMap((path) =>
      path.length === parent.length + 1 && startsWith(path, parent) ? path.slice(-1) : [],
    );
  }

  has(...path: Path): boolean {
    return this.#paths.some((one) => one.length === path.length && startsWith(one, path));
  }

  /** The map or structure at `parent` without its cleared members. */
  without<T extends object>(table: T, ...parent: Path): T {
    const names = new Set(this.namesIn(...parent));
    return Object.fromEntries(Object.entries(table).filter(([name]) => !names.has(name))) as T;
  }
}

/**
 * Separates an update's values from its nulls. A map that loses an entry, and a structure that the protocol replaces as a whole, get
 * the members that they keep. Throws `invalid-argument` for a null that clears a required field, or no field at all.
 */
export function splitChanges(
  { type, fields, replacedStructures = [] }: KindDescription,
  current: Table,
  changes: Table,
): { readonly given: Table; readonly cleared: ClearedFields } {
  const cleared: Path[] = [];
  const fieldAt = (path: Path) =>
    fields.find((one) => one.path.length === path.length && startsWith(one.path, path));

  const clear = (path: Path, isSet: boolean): void => {
    const isKnown =
      isSet || fieldAt(path.slice(0, -1))?.type === 'map' || fields.some((one) => startsWith(one.path, path));
    if (!isKnown) throw invalidArgument(`Cannot clear ${path.join('.')}: the ${type} has no such field.`);
    if (fieldAt(path)?.required === true)
      throw invalidArgument(`Cannot clear ${path.join('.')}: the ${type} needs it.`);
    cleared.push(path);
  };

  /** Returns `patch` itself if it can, because a copy would round its numbers. Undefined: the member is cleared. */
  const read = (path: Path, before: unknown, patch: unknown): unknown => {
    const isReplaced = replacedStructures.includes(path[0] ?? '');
    const isWhole = fieldAt(path) !== undefined && fieldAt(path)?.type !== 'map';
    if (patch === null) {
      if (isWhole || isReplaced || !isTable(before)) {
        clear(path, before !== undefined);
        return undefined;
      }
      return read(path, before, Object.fromEntries(Object.keys(before).map((name) => [name, null])));
    }
    if (isWhole || !isTable(patch)) return patch;
    const old = isTable(before) ? before : {};
    const members = Object.entries(patch).map(
      ([name, value]) =>
        [name, read([...path, name], Object.hasOwn(old, name) ? old[name] : undefined, value)] as const,
    );
    const isSame = members.every(([name, value]) => value === patch[name]);
    const isMap = fieldAt(path)?.type === 'map';
    const keepsOthers = isMap ? !isSame : isReplaced && members.length > 0;
    if (isSame && !keepsOthers) return patch;
    const left = Object.entries({ ...(keepsOthers && old), ...Object.fromEntries(members) }).filter(
      ([, value]) => value !== undefined,
    );
    if (left.length > 0 || path.length === 0 || (isMap && !isReplaced)) return Object.fromEntries(left);
    if (isReplaced || !isTable(before)) cleared.push(path);
    return undefined;
  };

  return { given: read([], current, changes) as Table, cleared: new ClearedFields(cleared) };
}

function startsWith(path: Path, start: Path): boolean {
  return start.every((name, i) => path[i] === name);
}
