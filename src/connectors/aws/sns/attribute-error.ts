import { invalidSnsParameter } from '../shared/errors.ts';

/** An invalid attribute value. The calling operation turns it into the error that the client sees. */
export class AttributeError extends Error {}

/** Calls `read` and converts an AttributeError to InvalidParameter, with `prefix` before its message. */
export function withErrorPrefix<T>(prefix: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof AttributeError) throw invalidSnsParameter(prefix + error.message);
    throw error;
  }
}
