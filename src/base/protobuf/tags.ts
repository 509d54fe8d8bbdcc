export const WIRE_VARINT = 0;
export const WIRE_FIXED64 = 1;
export const WIRE_LENGTH = 2;
export const WIRE_GROUP = 3;
export const WIRE_GROUP_END = 4;
export const WIRE_FIXED32 = 5;

/** The tag that precedes a field: its number and its wire type. */
export function tagOf(field: number, wireType: number): number {
  return (field << 3) | wireType;
}

/** A map is encoded as repeated messages with these two fields. These tags are for maps from string to string. */
export const MAP_KEY = tagOf(1, WIRE_LENGTH);
export const MAP_VALUE = tagOf(2, WIRE_LENGTH);
