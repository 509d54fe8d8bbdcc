/** What is wrong with a schema definition, or with data that a schema describes. */
export class SchemaError extends Error {
  constructor(message: string) {
    // A publish can produce one for each message and revision, and capturing the stack is most of the cost.
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    super(message);
    Error.stackTraceLimit = stackTraceLimit;
    this.name = 'SchemaError';
  }
}

/** The message of an error from a parser. A stack overflow is reported as excessive nesting. */
export function problemOf(caught: unknown): string {
  if (caught instanceof RangeError) return 'it is nested too deeply';
  return caught instanceof Error ? caught.message : String(caught);
}
