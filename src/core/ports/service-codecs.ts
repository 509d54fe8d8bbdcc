// The encodings that several services share. Nodes of different releases exchange these bytes.

export interface Codec<T> {
  encode(value: T): Uint8Array;
  decode(bytes: Uint8Array): T;
}

export interface AnswerCodec<T> extends Codec<T> {
  /** Encodes an error of the service's own, which `decode` then throws. Returns undefined for any other error. */
  encodeRefusal?(caught: unknown): Uint8Array | undefined;
}

export const TEXT: Codec<string> = {
  encode: (text) => Buffer.from(text),
  decode: (bytes) => Buffer.from(bytes).toString(),
};

/** One byte. */
export const FLAG: Codec<boolean> = {
  encode: (isSet) => Uint8Array.of(Number(isSet)),
  decode: (bytes) => bytes[0] === 1,
};

/** No bytes. */
export const NOTHING: Codec<undefined> = {
  encode: () => new Uint8Array(0),
  decode: () => undefined,
};

/** Undefined arrives as null. */
export function json<T>(): Codec<T> {
  return {
    encode: (value) => TEXT.encode(JSON.stringify(value ?? null)),
    decode: (bytes) => JSON.parse(TEXT.decode(bytes)) as T,
  };
}
