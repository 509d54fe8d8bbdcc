export const WIRE = { varint: 0, fixed64: 1, delimited: 2, startGroup: 3, endGroup: 4, fixed32: 5 } as const;

const VARINT_BYTES_MAX = 10;
const TAG_MAX = 2 ** 32 - 1;

/** One occurrence of a field. Its bytes are those of the value, without a length or an end tag. */
export interface WireField {
  readonly wireType: number;
  readonly bytes: Buffer;
}

/** The occurrences of each field, by field number. */
export type WireFields = ReadonlyMap<number, readonly WireField[]>;

/** Splits one level of a protobuf message into its fields. Undefined if it is malformed. `onField` may throw to end the work. */
export function wireFieldsOf(bytes: Buffer, onField: () => void): WireFields | undefined {
  const fields = new Map<number, WireField[]>();
  const groups: { readonly number: number; readonly start: number }[] = [];
  for (let at = 0; at < bytes.length;) {
    onField();
    let start = valueEnd(bytes, at, WIRE.varint);
    const tag = start < 0 ? 0 : smallVarint(bytes, at, start);
    if (tag < 8 || tag > TAG_MAX) return undefined;
    const number = tag >>> 3;
    let wireType = tag & 7;
    let end = at;
    if (wireType === WIRE.startGroup) {
      groups.push({ number, start: (at = start) });
      continue;
    }
    if (wireType === WIRE.endGroup) {
      const group = groups.pop();
      if (group?.number !== number) return undefined;
      [at, start, wireType] = [start, group.start, WIRE.startGroup];
    } else {
      at = end = valueEnd(bytes, start, wireType);
      if (end < 0) return undefined;
      if (wireType === WIRE.delimited) start = valueEnd(bytes, start, WIRE.varint);
    }
    if (groups.length > 0) continue;
    fields.getOrInsert(number, []).push({ wireType, bytes: bytes.subarray(start, end) });
  }
  return groups.length === 0 ? fields : undefined;
}

/** Where the value that starts at `at` ends, or -1 if it is malformed or does not end within the bytes. */
export function valueEnd(bytes: Buffer, at: number, wireType: number): number {
  let end = at + (wireType === WIRE.fixed64 ? 8 : 4);
  if (wireType === WIRE.varint || wireType === WIRE.delimited) {
    for (end = at + 1; (bytes[end - 1] ?? 0) >= 0x80; end++) if (end - at === VARINT_BYTES_MAX) return -1;
    if (wireType === WIRE.delimited && end <= bytes.length) end += smallVarint(bytes, at, end);
  } else if (wireType !== WIRE.fixed64 && wireType !== WIRE.fixed32) return -1;
  return end <= bytes.length ? end : -1;
}

/** The unsigned value of a field that is a varint or has a fixed size. */
export function unsignedOf({ wireType, bytes }: WireField): bigint {
  const [shift, mask] = wireType === WIRE.varint ? [7n, 0x7f] : [8n, 0xff];
  return BigInt.asUintN(
    64,
    bytes.reduceRight((value, byte) => (value << shift) | BigInt(byte & mask), 0n),
  );
}

/** Exact up to 2^53, which covers all tags and lengths. */
function smallVarint(bytes: Buffer, start: number, end: number): number {
  let value = 0;
  for (let at = end - 1; at >= start; at--) value = value * 128 + ((bytes[at] as number) & 0x7f);
  return value;
}
