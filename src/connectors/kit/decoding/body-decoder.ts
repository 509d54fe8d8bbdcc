import type { Tags } from '../../../core/message.js';

/** A body with the attributes that describe it. */
export interface EncodedBody {
  readonly body: Buffer;
  readonly attributes: Tags;
}

/** The result of removing one encoding. */
export interface DecodedStep {
  /** The name of the encoding that people see, such as `gzip`. */
  readonly encoding: string;
  readonly body: Buffer;
  /** Replaces the attributes. Absent: they stay. */
  readonly attributes?: Tags;
  /** The body is JSON that the decoder wrote, so it has no further encoding. */
  readonly isFinal?: boolean;
  /** Nothing but the bytes says that the body has this encoding. */
  readonly isGuess?: boolean;
  /** Present when the body is only the beginning: a sentence that says why. */
  readonly cutReason?: string | undefined;
}

/** A sentence that says why a body which claims an encoding could not be decoded. */
export interface DecodingProblem {
  readonly problem: string;
}

/**
 * Removes one encoding from a body, or returns undefined if the body does not have it. It is offered the messages of all protocols,
 * because aliases and dead letters take a message anywhere, so it must recognize its own by their body and attributes. Its work must
 * be linear in the body's size, and it must not expand the body beyond `bytesMax`.
 */
export type BodyDecoder = (
  content: EncodedBody,
  bytesMax: number,
) => DecodedStep | DecodingProblem | undefined;
