import { isUtf8 } from 'node:buffer';
import {
  formatKey,
  type BodyDecoder,
  type DecodedStep,
  type DecoderResult,
  type DecodingProblem,
  type EncodedBody,
} from '../../../connectors/kit/decoding/body-decoder.ts';
import type { MessageContent } from '../../../core/ports/observer.ts';
import { decodeCelery } from './celery.ts';
import { decodeByFieldNumber } from './field-numbers.ts';
import { decodeGzip } from './gzip.ts';
import { waitFor, type WaitingSteps } from './waiting-steps.ts';

export const DECODING_LIMITS = {
  /** A larger body is not decoded. */
  inputBytesMax: 8 * 1024 * 1024,
  /** What one layer may expand to, unless the caller asks for less. */
  outputBytesMax: 4 * 1024 * 1024,
  layersMax: 5,
  /** A key that expands to more than this is not decoded. */
  keyBytesMax: 16 * 1024,
} as const;

/** A message after one more encoding has been removed. */
export interface DecodedLayer
  extends EncodedBody, Pick<DecodedStep, 'standard' | 'exact' | 'schema' | 'recordType'> {
  /** The encoding that was removed, such as `gzip`. */
  readonly encoding: string;
}

/** What decoding reads of a message. */
export type EncodedMessage = Pick<MessageContent, 'body'> & Omit<EncodedBody, 'body'>;

export interface DecodedKey {
  readonly encoding: string;
  readonly json: Buffer;
  /** The JSON, but a string without its quotes. */
  readonly text: string;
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
  /** Why a body that names a schema was not decoded. It is among the notes too. */
  readonly schemaProblem: DecodingProblem | undefined;
  /** Undefined for a key that needs no decoding, and if `keyProblem` says why it was not decoded. */
  readonly decodedKey: DecodedKey | undefined;
  readonly keyProblem: DecodingProblem | undefined;
}

const GUESS_NOTE =
  'The broker has no schema for this body, so the format and the types of its fields are a guess.';

/**
 * Removes the encodings of a body and its key for display and search. `decoders` are those of the connectors: `ResourceManager.decodersFor`. It never
 * throws and never changes `content`, whose memory the result may share. It yields only to wait for a schema. One call can take tens of
 * milliseconds, so a caller with many messages pauses between them, and gives a smaller `bytesMax` for previews.
 */
export function* decodeBody(
  content: EncodedMessage,
  decoders: readonly BodyDecoder[],
  bytesMax: number = DECODING_LIMITS.outputBytesMax,
): WaitingSteps<DecodedBody> {
  const { buffer, byteOffset, byteLength } = content.body;
  let current: EncodedBody = {
    body: Buffer.from(buffer, byteOffset, byteLength),
    attributes: content.attributes,
    key: content.key,
    details: content.details,
  };
  const layers: DecodedLayer[] = [];
  const notes: string[] = [];
  let schemaProblem: DecodingProblem | undefined;
  let [isCut, isGuess] = [false, false];
  while (byteLength <= DECODING_LIMITS.inputBytesMax) {
    const { step, problems } = yield* nextStep(current, [...decoders, decodeGzip, decodeCelery], bytesMax);
    notes.push(...problems.map(({ problem }) => problem));
    schemaProblem = problems.find(({ schemaFailure }) => schemaFailure !== undefined);
    if (step === undefined) break;
    if (layers.length === DECODING_LIMITS.layersMax) {
      notes.push(`Only the outer ${DECODING_LIMITS.layersMax} layers are decoded.`);
      isCut = true;
      break;
    }
    const { encoding, cutReason, attributes = current.attributes } = step;
    current = {
      ...current,
      body: cutReason === undefined ? step.body : withoutCutCharacter(step.body),
      attributes,
    };
    const { standard, exact, schema, recordType } = step;
    layers.push({ ...current, encoding, standard, exact, schema, recordType });
    [isCut, isGuess] = [cutReason !== undefined, step.isGuess === true];
    if (isGuess) notes.push(GUESS_NOTE);
    if (cutReason !== undefined) notes.push(cutReason);
    if (isCut || step.isFinal === true) break;
  }
  if (byteLength > DECODING_LIMITS.inputBytesMax && !isUtf8(current.body))
    notes.push(`A body of more than ${DECODING_LIMITS.inputBytesMax} bytes is not decoded.`);
  const { body, attributes } = current;
  const key = yield* decodeKey(current, decoders);
  return { body, attributes, layers, isCut, isGuess, notes, schemaProblem, ...key };
}

/** Whether the message may hold more than its decoded body and key show, so that a search can miss it. */
export function isPartlyDecoded({ isCut, isGuess, schemaProblem, keyProblem }: DecodedBody): boolean {
  return (isCut && !isGuess) || (schemaProblem ?? keyProblem) !== undefined;
}

export function* decodeKey(
  content: EncodedBody,
  decoders: readonly BodyDecoder[],
): WaitingSteps<Pick<DecodedBody, 'decodedKey' | 'keyProblem'>> {
  for (const { decodeKey: decode } of decoders) {
    const result = decode && (yield* waitFor(attempt(decode, content, DECODING_LIMITS.keyBytesMax)));
    if (result === undefined) continue;
    if ('problem' in result) return { decodedKey: undefined, keyProblem: result };
    const { encoding, body: json, cutReason } = result;
    return cutReason === undefined
      ? { decodedKey: { encoding, json, text: formatKey(json) }, keyProblem: undefined }
      : { decodedKey: undefined, keyProblem: { problem: 'The key is too large to be decoded.' } };
  }
  return { decodedKey: undefined, keyProblem: undefined };
}

/** The problems of decoders are noted only if no other decoder knows the body. */
function* nextStep(
  content: EncodedBody,
  decoders: readonly BodyDecoder[],
  bytesMax: number,
): WaitingSteps<{ readonly step: DecodedStep | undefined; readonly problems: readonly DecodingProblem[] }> {
  const problems: DecodingProblem[] = [];
  for (const decoder of decoders) {
    const attempted = attempt(decoder, content, bytesMax);
    const result = attempted instanceof Promise ? yield* waitFor(attempted) : attempted;
    if (result === undefined) continue;
    if (!('problem' in result)) return { step: result, problems: [] };
    problems.push(result);
  }
  const guess: DecoderResult = yield* waitFor(attempt(decodeByFieldNumber, content, bytesMax));
  return { step: guess === undefined || 'problem' in guess ? undefined : guess, problems };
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
