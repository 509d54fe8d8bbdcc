/** Limits of schemas. */
export const SCHEMA_LIMITS = {
  definitionBytesMax: 300 * 1024,
  /** Revisions of one schema at once. */
  revisionsMax: 20,
  /** Levels of a definition and of JSON data. Binary Protocol Buffers may have twice as many, because map entries count. */
  depthMax: 100,
  /** Levels of binary Avro data. */
  avroBinaryDepthMax: 2000,
  /** Size of a new Avro definition: 1 for each type, branch, symbol and alias, and `avroRecordWeight` for each named type. */
  avroSizeMax: 6000,
  avroRecordWeight: 16,
  /** Length of a name or namespace in a new definition. */
  nameCharsMax: 500,
  /** Statements of a new Protocol Buffers definition. */
  protobufStatementsMax: 1000,
  /** Steps to check the defaults of one definition, or to compare two revisions. */
  definitionSteps: 500_000,
  /** Steps to validate the messages of one request: a base, and an allowance for each byte. */
  validationSteps: 1_000_000,
  validationStepsPerByte: 3,
} as const;
