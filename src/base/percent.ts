const KEEP = /^[A-Za-z0-9_-]*$/;

/** Percent-encodes every UTF-8 byte outside `[a-zA-Z0-9_-]` in upper-case hex, as channel names encode a message group. */
export function percentEncode(text: string): string {
  if (KEEP.test(text)) return text;
  let out = '';
  for (const byte of Buffer.from(text, 'utf8')) {
    const keep =
      (byte >= 0x30 && byte <= 0x39) ||
      (byte >= 0x41 && byte <= 0x5a) ||
      (byte >= 0x61 && byte <= 0x7a) ||
      byte === 0x5f ||
      byte === 0x2d;
    out += keep ? String.fromCharCode(byte) : '%' + byte.toString(16).toUpperCase().padStart(2, '0');
  }
  return out;
}

/** Reverses `percentEncode`; undefined when `text` is not its output. */
export function percentDecode(text: string): string | undefined {
  try {
    const decoded = decodeURIComponent(text);
    return percentEncode(decoded) === text ? decoded : undefined;
  } catch {
    return undefined;
  }
}

/** Percent-encodes all but the unreserved characters of RFC 3986. Throws for a lone surrogate, which no HTTP header has. */
export function encodeUriStrictly(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (one) => `%${one.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}

/** Like `decodeURIComponent`, but malformed text stays as it is. */
export function decodeUriLeniently(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
