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
    ['UTF-16 LE', utf16(`\ufeff${TEXT}`)],
    ['UTF-16 BE', utf16(`\ufeff${TEXT}`).swap16()],
    ['UTF-16 without a byte order mark', utf16(TEXT)],
    ['Windows-1252', Buffer.from(TEXT.replace('€', '\x80'), 'latin1')],
  ])('are the same in %s, wherever the chunks end', async (_encoding, bytes) => {
    expect(await all([bytes])).toEqual(['café', '5 €', 'last']);
    expect(await all([...bytes].map((byte) => Buffer.of(byte)))).toEqual(['café', '5 €', 'last']);
  });

  it('keep control characters inside a UTF-8 line', async () => {
    expect(await all([Buffer.from('ab\0c\rd\n')])).toEqual(['ab\0c\rd']);
  });

  it('are rejected when the input is binary', async () => {
    await expect(
      all([Buffer.of(0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a, 0, 0, 0, 0x0d, 0xff)]),
    ).rejects.toThrow('Save it as UTF-8');
  });
});
