import type { FieldValue } from '../wire/field-table.ts';

/** The types of headers as the admin API names them, with their wire tags. The default comes first. */
export const HEADER_TYPES: ReadonlyMap<string, FieldValue['tag']> = new Map([
  ['string', 'S'],
  ['boolean', 't'],
  ['int8', 'b'],
  ['int16', 's'],
  ['int32', 'I'],
  ['int64', 'l'],
  ['uint8', 'B'],
  ['uint16', 'u'],
  ['uint32', 'i'],
  ['float', 'f'],
  ['double', 'd'],
  ['decimal', 'D'],
  ['timestamp', 'T'],
  ['binary', 'x'],
  ['table', 'F'],
  ['array', 'A'],
  ['void', 'V'],
]);

const NAMES = new Map([...HEADER_TYPES].map(([name, tag]) => [tag, name]));

/** `L` is a second tag for int64. */
export function headerTypeOf({ tag }: FieldValue): string {
  return NAMES.get(tag) ?? 'int64';
}
