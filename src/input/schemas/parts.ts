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
  if (part.pipe !== undefined) return part.pipe.flatMap(partsOf);
  return part.wrapped === undefined ? [part] : [...partsOf(part.wrapped), part];
}
