import { expect, it } from 'vitest';
import { BODY_PIECE_BYTES, serializeInPieces, wholeBodyJson } from './long-body.ts';

it.each([
  [
    'text with a character across two pieces',
    Buffer.from(`\uFEFF${'"\n😀'.repeat(BODY_PIECE_BYTES / 2)}`),
    'utf8',
  ],
  ['bytes whose Base64 needs padding', Buffer.alloc(2 * BODY_PIECE_BYTES + 1, 0xff), 'base64'],
] as const)('serializes %s in pieces', async (_, body, encoding) => {
  const value = { messages: [wholeBodyJson(body), wholeBodyJson(Buffer.from('short')), wholeBodyJson(body)] };
  const pieces = await Array.fromAsync(serializeInPieces(value));
  expect(pieces.length).toBeGreaterThan(6);
  expect(pieces.join('') === JSON.stringify(value)).toBe(true);
  const { messages } = JSON.parse(pieces.join('')) as typeof value;
  expect(Buffer.from(messages[2]!.body, encoding).equals(body)).toBe(true);
});
