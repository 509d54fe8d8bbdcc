import { describe, expect, it } from 'vitest';
import { linesOf } from './input-lines.ts';

const TEXT = 'café\r\n\r\n5 €\r\nlast';
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');

async function all(chunks: readonly Buffer[]): Promise<readonly string[]> {
  const lines: string[] = [];
  for await (const line of linesOf(chunks)) lines.push(line);
  return lines;
}

describe('the lines of send --lines', () => {
  it.each([
    ['UTF-8', Buffer.from(TEXT)],
    ['UTF-8 with a byte order mark', Buffer.from(`\ufeff${TEXT}`)],
  ])('are the same in %s, wherever the chunks end', async (_encoding, bytes) => {
    expect(await all([bytes])).toEqual(['café', '5 €', 'last']);
    expect(await all([...bytes].map((byte) => Buffer.of(byte)))).toEqual(['café', '5 €', 'last']);
  });

  it('keep control characters and the replacement character inside a line', async () => {
    expect(await all([Buffer.from('ab\x01c\rd\ufffd\n')])).toEqual(['ab\x01c\rd\ufffd']);
  });

  it.each([
    ['UTF-16 LE', utf16(`\ufeff${TEXT}`), 1],
    ['UTF-16 BE', utf16(`\ufeff${TEXT}`).swap16(), 1],
    ['UTF-16 without a byte order mark', utf16('one\ntwo'), 1],
    ['Windows-1252', Buffer.from('one\n\n5 \x80\n', 'latin1'), 3],
    ['UTF-8 that ends inside a character', Buffer.from('one\n€').subarray(0, -1), 2],
    ['binary data', Buffer.of(0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a, 0, 0, 0, 0x0d, 0xff), 1],
  ])('are refused in %s, with the line, wherever the chunks end', async (_encoding, bytes, line) => {
    const refusal = { line, message: expect.stringContaining('Save it as UTF-8') };
    await expect(all([bytes])).rejects.toMatchObject(refusal);
    await expect(all([...bytes].map((byte) => Buffer.of(byte)))).rejects.toMatchObject(refusal);
  });
});
