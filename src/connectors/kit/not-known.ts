/** A value cannot be known without deploying its file, or cannot be used. The message gives the reason, and never quotes a value. */
export class NotKnown extends Error {
  /** The names that `--parameter` would have to give. The message may name only the first. */
  readonly parameters: readonly string[];

  constructor(reason: string, parameters: readonly string[] = []) {
    super(reason);
    this.parameters = parameters;
  }
}

export function notKnown(reason: string, parameters?: readonly string[]): never {
  throw new NotKnown(reason, parameters);
}

/** Returns NotKnown instead of throwing it. */
export function orUnknown<T>(compute: () => T): T | NotKnown {
  try {
    return compute();
  } catch (error) {
    if (error instanceof NotKnown) return error;
    throw error;
  }
}

/** Undefined if `read` throws NotKnown. Nothing is listed. */
export function orElse<T>(read: () => T): T | undefined {
  const value = orUnknown(read);
  return value instanceof NotKnown ? undefined : value;
}
