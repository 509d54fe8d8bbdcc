/**
 * The shape of an operation's input or output, as far as the Query protocol needs it. The JSON protocol carries the
 * same structures directly. The names are those of AWS's service model.
 */
export type Shape = ScalarShape | StructureShape | ListShape | MapShape;

/** A string, number, boolean or base64 value. The Query protocol writes all of them as text. */
export interface ScalarShape {
  readonly kind: 'scalar';
}

export interface StructureShape {
  readonly kind: 'structure';
  readonly fields: Readonly<Record<string, Shape>>;
  /** The members as a list. It is built once, because every read or write of the structure iterates over it. */
  readonly entries: readonly (readonly [string, Shape])[];
}

/**
 * With `flat` (SQS), the elements have that name and are direct children of the parent. Otherwise (SNS) they are
 * `member` elements.
 */
export interface ListShape {
  readonly kind: 'list';
  readonly item: Shape;
  readonly flat?: string;
}

/**
 * With `flat` (SQS), the entries have that name. Otherwise (SNS) they are `entry` elements. `key` and `value` name an
 * entry's two children.
 */
export interface MapShape {
  readonly kind: 'map';
  readonly value: Shape;
  readonly keyName: string;
  readonly valueName: string;
  readonly flat?: string;
}

export const scalar: ScalarShape = { kind: 'scalar' };

export function structure(fields: Readonly<Record<string, Shape>>): StructureShape {
  return { kind: 'structure', fields, entries: Object.entries(fields) };
}

/** A structure whose members are all scalars. */
export function scalars(...names: readonly string[]): StructureShape {
  return structure(Object.fromEntries(names.map((name) => [name, scalar])));
}

export function flatList(flat: string, item: Shape = scalar): ListShape {
  return { kind: 'list', item, flat };
}

export function memberList(item: Shape = scalar): ListShape {
  return { kind: 'list', item };
}

export function flatMap(flat: string, value: Shape = scalar): MapShape {
  return { kind: 'map', value, keyName: 'Name', valueName: 'Value', flat };
}

export function entryMap(value: Shape = scalar): MapShape {
  return { kind: 'map', value, keyName: 'key', valueName: 'value' };
}
