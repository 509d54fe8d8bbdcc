/**
 * Header compression (RFC 7541) for a server that sends few fields. It never uses the dynamic table, so blocks are
 * independent of each other and can be encoded in advance.
 */

const STATIC_INDEX: Readonly<Record<string, number>> = {
  ':status': 8,
  'content-length': 28,
  'content-type': 31,
};
const INDEXED_STATUS: Readonly<Record<string, number>> = {
  '200': 8,
  '204': 9,
  '206': 10,
  '304': 11,
  '400': 12,
  '404': 13,
  '500': 14,
};

/** Prefixes a block with a dynamic table size update to 0 (section 6.3), which satisfies any limit of the peer. */
export function withTableSizeUpdate(block: Uint8Array): Buffer {
  return Buffer.concat([integer(0, 5, 0x20), block]);
}

/** Encodes the fields in order. Names must be in lower case, and values in Latin-1. */
export function encodeHeaders(fields: readonly (readonly [name: string, value: string])[]): Buffer {
  const parts: Buffer[] = [];
  for (const [name, value] of fields) {
    const indexed = name === ':status' ? INDEXED_STATUS[value] : undefined;
    if (indexed !== undefined) {
      parts.push(Buffer.from([0x80 | indexed]));
      continue;
    }
    const index = STATIC_INDEX[name];
    if (index === undefined) parts.push(Buffer.from([0]), literal(name));
    else parts.push(integer(index, 4, 0));
    parts.push(literal(value));
  }
  return Buffer.concat(parts);
}

function literal(text: string): Buffer {
  const bytes = Buffer.from(text, 'latin1');
  return Buffer.concat([integer(bytes.length, 7, 0), bytes]);
}

/** Encodes an integer with a prefix of `prefixBits` (section 5.1). `first` holds the first byte's other bits. */
export function integer(value: number, prefixBits: number, first: number): Buffer {
  const mask = (1 << prefixBits) - 1;
  if (value < mask) return Buffer.from([first | value]);
  const bytes = [first | mask];
  let rest = value - mask;
  for (; rest >= 0x80; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80);
  bytes.push(rest);
  return Buffer.from(bytes);
}
