import type * as v from 'valibot';

/** The properties of valibot's schemas, checks and metadata that are needed to inspect a schema. */
export interface Part {
  readonly type: string;
  readonly pipe?: readonly Part[];
  readonly wrapped?: Part;
  readonly entries?: v.ObjectEntries;
  readonly item?: Part;
  readonly options?: readonly unknown[];
  readonly requirement?: unknown;
  readonly description?: string;
  readonly metadata?: object;
}

/** The parts of a schema, from the innermost to the outermost. */
export function partsOf(part: Part): readonly Part[] {
  const parts: Part[] = [];
  collectParts(part, parts);
  return parts;
}

/** Every start does this for each setting, so it makes no list for each level. */
function collectParts(part: Part, parts: Part[]): void {
  if (part.pipe !== undefined) {
    for (const inner of part.pipe) collectParts(inner, parts);
    return;
  }
  if (part.wrapped !== undefined) collectParts(part.wrapped, parts);
  parts.push(part);
}
