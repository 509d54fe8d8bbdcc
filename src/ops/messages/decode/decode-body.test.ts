import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { BodyDecoder } from '../../../connectors/kit/decoding/body-decoder.ts';
import { decodeBody, DECODING_LIMITS, type DecodedBody } from './decode-body.ts';

/** No decoder waits for a schema here. */
const decodeAtOnce = (...given: Parameters<typeof decodeBody>) =>
  decodeBody(...given).next().value as DecodedBody;

function decode(body: string | Uint8Array, decoders: readonly BodyDecoder[] = [], bytesMax?: number) {
  const decoded = decodeAtOnce({ body: Buffer.from(body), attributes: new Map() }, decoders, bytesMax);
  return {
    ...decoded,
    text: decoded.body.toString(),
    encodings: decoded.layers.map(({ encoding }) => encoding),
  };
}

const hex = (digits: string): Buffer => Buffer.from(digits.replaceAll(' ', ''), 'hex');
/** `1: "A-101"`, `2: 150`, `3: {1: -1}`, `4: 1` twice, and the float 1 in field 5. */
const ORDER = hex('0a05412d313031 109601 1a0b08ffffffffffffffffff01 2001 2001 2d0000803f');

describe('decodeBody', () => {
  it('decompresses gzip, also from base64 with line breaks', () => {
    const zipped = gzipSync('{"order":"A-101"}');
    const whole = { text: '{"order":"A-101"}', isCut: false, isGuess: false, notes: [] };
    expect(decode(zipped)).toMatchObject({ ...whole, encodings: ['gzip'] });
    const lines = zipped.toString('base64').replaceAll(/.{20}/g, '$&\r\n');
    expect(decode(lines)).toMatchObject({ ...whole, encodings: ['gzip in base64'] });
  });

  it('shows protobuf by field number under other layers, and says that it guessed', () => {
    expect(decode(gzipSync(ORDER))).toMatchObject({
      text: '{"1":"A-101","2":150,"3":{"1":-1},"4":[1,1],"5":"0x3f800000"}',
      encodings: ['gzip', 'protobuf by field number'],
      isGuess: true,
      notes: [expect.stringContaining('guess')],
    });
  });

  it.each([
    ['a word that is valid protobuf', Buffer.from('hi')],
    ['text after a line break', Buffer.from(`\n ${'x'.repeat(32)}`)],
    ['Latin-1', Buffer.from('h\u00e4h', 'latin1')],
    ['UTF-16', Buffer.from('hp', 'utf16le')],
    ['text with separators', Buffer.from('8\u00018\u0001')],
    ['a sentence that begins like gzip in base64', Buffer.from('H4sI is how it begins.')],
    ['nothing', Buffer.alloc(0)],
  ])('leaves %s alone', (_name, body) => {
    expect(decode(body)).toMatchObject({ body, layers: [], notes: [] });
  });

  it('never takes text for protobuf', async () => {
    const character = fc.constantFrom(...'\t\n\r (08@HPhpx*2:"!%ä€'.split(''));
    await fc.assert(
      fc.property(fc.string({ unit: character }), (text) => decode(text).layers.length === 0),
      { seed: 1, numRuns: 2000 },
    );
  });

  it('keeps the beginning of a body that expands beyond the limit, as whole characters', () => {
    const { body, text, isCut, notes } = decode(gzipSync('€'.repeat(8 * 1024 * 1024)));
    expect(body.length).toBeLessThanOrEqual(DECODING_LIMITS.outputBytesMax);
    expect([/^€{1000}/.test(text), text.includes('\ufffd'), isCut]).toEqual([true, false, true]);
    expect(notes).toEqual(['The decoded body is cut, because it has more than 4194304 bytes.']);
  });

  it('says when gzip data ends early or is damaged', () => {
    const zipped = gzipSync('order A-101');
    expect(decode(zipped.subarray(0, -4))).toMatchObject({ text: 'order A-101', isCut: true });
    const damaged = Buffer.concat([zipped.subarray(0, -8), Buffer.alloc(8)]);
    expect(decode(damaged)).toMatchObject({
      layers: [],
      notes: [expect.stringContaining('cannot be decompressed')],
    });
  });

  it('stops at its limits of layers, input, values and depth', () => {
    let body = Buffer.from('core');
    for (let layer = 0; layer <= DECODING_LIMITS.layersMax; layer++) body = gzipSync(body);
    expect(decode(body)).toMatchObject({ layers: { length: DECODING_LIMITS.layersMax }, isCut: true });
    const large = Buffer.concat([gzipSync('a'), Buffer.alloc(DECODING_LIMITS.inputBytesMax)]);
    expect(decode(large).notes).toEqual([expect.stringContaining('is not decoded')]);
    expect(decode(hex('0801'.repeat(30_000))).notes[1]).toContain('more than 50000 values');
    let nested = hex('0801');
    for (let level = 0; level < 40; level++)
      nested = Buffer.concat([Buffer.from([0x12, nested.length]), nested]);
    expect(decode(nested).text).toMatch(/^(\{"2":){12}"base64:/);
  });

  it('survives a decoder that throws', () => {
    const broken: BodyDecoder = () => {
      throw new Error('it broke');
    };
    expect(decode('text', [broken])).toMatchObject({
      text: 'text',
      notes: ['The body cannot be decoded: it broke.'],
    });
  });

  it('changes no input, and writes JSON within the limit for any bytes', async () => {
    const bytes = fc.array(fc.constantFrom(0, 1, 2, 8, 10, 11, 12, 13, 18, 65, 128, 255), { maxLength: 12 });
    await fc.assert(
      fc.property(bytes, (given) => {
        const body = Buffer.from(given);
        const decoded = decodeAtOnce({ body, attributes: new Map() }, [], 24);
        expect([[...body], decoded.body.length <= 24]).toEqual([given, true]);
        if (decoded.isGuess && !decoded.isCut) JSON.parse(decoded.body.toString());
      }),
      { seed: 1, numRuns: 3000 },
    );
  });
});
