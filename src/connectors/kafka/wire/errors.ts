import { ErrorCode } from './gen/error-codes.ts';

export { ErrorCode };

/** A failure that the client is told about in a response's error code. */
export class KafkaError extends Error {
  override readonly name: string = 'KafkaError';
  readonly code: number;

  constructor(code: number, message: string) {
    // One request can cause tens of thousands of these, and collecting a stack would be most of their cost.
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    super(message);
    Error.stackTraceLimit = stackTraceLimit;
    this.code = code;
  }
}

/** Bytes that are not the message they claim to be. Kafka answers such a request by closing the connection. */
export class MalformedRequest extends Error {
  override readonly name = 'MalformedRequest';
}

/** Kafka's name for an error code, such as `OFFSET_OUT_OF_RANGE`. */
export function errorName(code: number): string {
  return Object.entries(ErrorCode).find(([, value]) => value === code)?.[0] ?? `error ${code}`;
}

const QUOTED_CHARS_MAX = 260;

/** A client's text for an error message: in quotes, and cut if it is longer than any topic name. */
export function quoted(text: string): string {
  return `'${text.length > QUOTED_CHARS_MAX ? `${text.slice(0, QUOTED_CHARS_MAX)}…` : text}'`;
}

/** Makes the error of a strict point. */
export function refusalWith(code: number): (problem: string) => KafkaError {
  return (problem) => new KafkaError(code, problem);
}
