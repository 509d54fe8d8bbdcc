import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { isPlainJson } from '../../src/connectors/aws/wire/json-text.ts';
import { parseJsonInput } from '../../src/connectors/aws/wire/json.ts';

const piece = fc.constantFrom('a', ' ', '{', '"', '\\', '\\n', '\\u00e9', '\n', 'é', '\u0001', '\u007f');

it('marks a request as plain only if its strings can be sent back in JSON without escaping', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: piece, maxLength: 4 }), (literal) => {
      const request = parseJsonInput(Buffer.from(`{\n"MessageBody":"${literal}"}`));
      if (request === undefined) return;
      const body = request.input['MessageBody'] as string;
      expect(request.hasPlainStrings).toBe(isPlainJson(Buffer.from(body)));
    }),
    { numRuns: 1000 },
  );
});

it.each(['[]', 'null', '"a"', '{"a":"\u0001"}', '{"a":1'])(
  'refuses %j, which is not a JSON object',
  (text) => {
    expect(parseJsonInput(Buffer.from(text))).toBeUndefined();
  },
);

it('refuses invalid UTF-8, and reads an empty body as an empty object', () => {
  expect(parseJsonInput(Buffer.from('{"a":"\xff"}', 'latin1'))).toBeUndefined();
  expect(parseJsonInput(Buffer.alloc(0))?.input).toEqual({});
});
