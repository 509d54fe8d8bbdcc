import { describe, expect, it } from 'vitest';
import { decodeValue } from './decoder.ts';
import { Encoder, encodeValue } from './encoder.ts';
import { of } from './value.ts';

describe("the encoder's direct methods", () => {
  const LARGEST = Number.MAX_SAFE_INTEGER;

  it.each([0, 127, 128, -128, -129, 2 ** 31, 2 ** 32, -(2 ** 32) - 1, LARGEST, -LARGEST])(
    'write %d as its bigint is written',
    (value) => {
      const encoder = new Encoder(1);
      encoder.long(value);
      encoder.timestamp(value);
      expect(encoder.written()).toEqual(
        Buffer.concat([encodeValue(of.long(value)), encodeValue(of.timestamp(value))]),
      );
    },
  );

  it.each(['', 'plain', 'café', 'Ā', '😀', 'x'.repeat(48), 'é'.repeat(200)])('keep the text %j', (text) => {
    expect(decodeValue(encodeValue(of.string(text)))).toEqual(of.string(text));
  });
});
