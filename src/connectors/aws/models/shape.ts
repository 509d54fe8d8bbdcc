/** The constraints that AWS's service model puts on a value. Optional members without any constraint are left out. */
export interface ModelShape {
  readonly type: 'string' | 'number' | 'boolean' | 'timestamp' | 'list' | 'map' | 'structure';
  /** The bounds of a number, or of the length of a string, list or map. */
  readonly min?: number;
  readonly max?: number;
  /** A regular expression for the whole text, as AWS's errors quote it. */
  readonly pattern?: string;
  readonly oneOf?: readonly string[];
  readonly required?: readonly string[];
  readonly members?: Readonly<Record<string, ModelShape>>;
  /** A map's keys. */
  readonly key?: ModelShape;
  /** A list's items, or a map's values. */
  readonly item?: ModelShape;
  /** Errors do not repeat the value. */
  readonly isSecret?: boolean;
}
