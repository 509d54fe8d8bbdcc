/** Decodes standard Base64, with or without its padding. Undefined for any other text. */
export function fromBase64(text: string): Buffer | undefined {
  return decode(text, 'loose');
}

/** Decodes Base64 only as an encoder writes it: padded, and with the unused bits zero. Encoding the result gives the same text. */
export function fromCanonicalBase64(text: string): Buffer | undefined {
  return decode(text, 'strict');
}

function decode(text: string, lastChunkHandling: 'loose' | 'strict'): Buffer | undefined {
  // The decoder skips white space, which the protocols refuse.
  if (/\s/.test(text)) return undefined;
  try {
    const { buffer, byteOffset, length } = Uint8Array.fromBase64(text, { lastChunkHandling });
    return Buffer.from(buffer, byteOffset, length);
  } catch {
    return undefined;
  }
}
