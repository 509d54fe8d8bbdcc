/** Limits of a schema in the registry. */
export const FORMAT_LIMITS = {
  /** The text of one schema. */
  schemaBytesMax: 2 ** 20,
  /** A schema together with all that it refers to, directly or not. */
  resolvedBytesMax: 4 * 2 ** 20,
  referencesMax: 500,
  /** The length of a chain of references. */
  referenceDepthMax: 50,
  /** Levels of nested types in Avro and Protobuf. */
  depthMax: 100,
  /** 1 for each Avro type, union branch, symbol and alias, and 16 for each named type. */
  avroSizeMax: 20_000,
  /** Fields, values, types and options of one `.proto` file. */
  protobufStatementsMax: 5_000,
  jsonSubschemasMax: 20_000,
  /** Steps to compare two schemas. */
  comparisonSteps: 500_000,
} as const;
