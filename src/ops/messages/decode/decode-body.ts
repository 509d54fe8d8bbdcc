import { isUtf8 } from 'node:buffer';
import type { BodyDecoder, DecodedStep, EncodedBody } from '../../../connectors/kit/decoding/body-decoder.js';
import type { MessageContent } from '../../../core/ports/observer.js';
import { decodeByFieldNumber } from './field-numbers.js';
import { decodeGzip } from './gzip.js';

export const DECODING_LIMITS = {
  /** A larger body is not decoded. */
  inputBytesMax: 8 * 1024 * 1024,
  /** What one layer may expand to, unless the caller asks for less. */
  outputBytesMax: 4 * 1024 * 1024,
  layersMax: 5,
} as const;

/** A message after one more encoding has been removed. */
export interface DecodedLayer extends EncodedBody {
  /** The encoding that was removed, such as `gzip`. */
  readonly encoding: string;
}

/** `body` and `attributes` are those of the innermost layer. The attributes include those of the layers around it. */
export interface DecodedBody extends EncodedBody {
  /** From the outside in. Empty if nothing was decoded, and `body` is then the raw body. */
  readonly layers: readonly DecodedLayer[];
  /** A limit or damaged data ended the decoding, so the message may hold more than `body` shows. */
  readonly isCut: boolean;
  /** The innermost layer was recognized by its bytes alone. */
  readonly isGuess: boolean;
  /** Sentences that say what was cut, guessed or could not be decoded. */
  readonly notes: readonly string[];
}

const GUESS_NOTE =
  'The broker has no schema for this body, so the format and the types of its fields are a guess.';

/**
 * Removes the encodings of a body for display and search. `decoders` are those of the connectors: `ResourceManager.decoders`. It never
 * throws and never changes `content`, whose memory the result may share. One call can take tens of milliseconds, so a caller with many
 * messages pauses between them, and gives a smaller `bytesMax` for previews.
 */
export function decodeBody(
  content: Pick<MessageContent, 'body' | 'attributes'>,
  decoders: readonly BodyDecoder[],
  bytesMax: number = DECODING_LIMITS.outputBytesMax,
): DecodedBody {
  const { buffer, byteOffset, byteLength } = content.body;
  let current: EncodedBody = {
    body: Buffer.from(buffer, byteOffset, byteLength),
    attributes: content.attributes,
  };
  const layers: DecodedLayer[] = [];
  const notes: string[] = [];
  let [isCut, isGuess] = [false, false];
  while (byteLength <= DECODING_LIMITS.inputBytesMax) {
    const step = nextStep(current, [...decoders, decodeGzip], bytesMax, notes);
    if (step === undefined) break;
    if (layers.length === DECODING_LIMITS.layersMax) {
      notes.push(`Only the outer ${DECODING_LIMITS.layersMax} layers are decoded.`);
      isCut = true;
      break;
    }
    const { encoding, cutReason, attributes = current.attributes } = step;
    current = { body: cutReason === undefined ? step.body : withoutCutCharacter(step.body), attributes };
    layers.push({ ...current, encoding });
    [isCut, isGuess] = [cutReason !== undefined, step.isGuess === true];
    if (isGuess) notes.push(GUESS_NOTE);
    if (cutReason !== undefined) notes.push(cutReason);
    if (isCut || step.isFinal === true) break;
  }
  if (byteLength > DECODING_LIMITS.inputBytesMax && !isUtf8(current.body))
    notes.push(`A body of more than ${DECODING_LIMITS.inputBytesMax} bytes is not decoded.`);
  return { body: current.body, attributes: current.attributes, layers, isCut, isGuess, notes };
}

/** The problems of decoders are noted only if no other decoder knows the body. */
function nextStep(
  content: EncodedBody,
  decoders: readonly BodyDecoder[],
  bytesMax: number,
  notes: string[],
): DecodedStep | undefined {
  const problems: string[] = [];
  for (const decoder of decoders) {
    const result = attempt(decoder, content, bytesMax);
    if (result === undefined) continue;
    if (!('problem' in result)) return result;
    problems.push(result.problem);
  }
  notes.push(...problems);
  const guess = attempt(decodeByFieldNumber, content, bytesMax);
  return guess === undefined || 'problem' in guess ? undefined : guess;
}

function attempt(decoder: BodyDecoder, content: EncodedBody, bytesMax: number): ReturnType<BodyDecoder> {
  try {
    return decoder(content, bytesMax);
  } catch (error) {
    return {
      problem: `The body cannot be decoded: ${error instanceof Error ? error.message : String(error)}.`,
    };
  }
}

/** Text that is cut inside a character would count as binary. */
function withoutCutCharacter(bytes: Buffer): Buffer {
  for (let dropped = 0; dropped < 4; dropped++) {
    const text = bytes.subarray(0, bytes.length - dropped);
    if (isUtf8(text)) return text;
  }
  return bytes;
}
