const QUOTE = 0x22;
const COLON = 0x3a;
const SPACE = 0x20;
const SPACES = 0x20202020;
/** No valid request has nearly as many. Above it the text is left whole, for the limits on JSON to judge. */
const STRINGS_MAX = 1_000;

/** JSON text without the strings of one field, and those strings. */
export interface CutJson {
  /** The same text with `""` in each string's place: it is well formed when the whole is, and only then. */
  readonly text: string;
  /** As they stand in the bytes, in their order. */
  readonly strings: readonly Buffer[];
}

/**
 * Takes the strings of one field out of JSON that is ASCII and holds no backslash: the bodies of messages need neither parsing nor
 * encoding then. Each quote begins or ends a string there, so what is cut lies between two neighbouring quotes, and all that remains reads
 * as before. (Where the name does not stand in a string, it is no JSON, with the cut and without.) Undefined when the field is
 * not there, is something else than a string somewhere, or a string holds what JSON forbids in one.
 *
 * @param field the name with its quotes
 */
export function cutStrings(json: Buffer, field: string): CutJson | undefined {
  // One copy costs less than the calls into the runtime that searching and cutting the bytes would be.
  const whole = json.toString('latin1');
  let name = whole.indexOf(field);
  if (name < 0) return undefined;
  const strings: Buffer[] = [];
  const view = new DataView(json.buffer, json.byteOffset, json.length);
  let text = '';
  let kept = 0;
  while (name >= 0) {
    const start = stringAfter(json, name + field.length);
    if (start < 0 || strings.length === STRINGS_MAX) return undefined;
    const end = whole.indexOf('"', start);
    if (end < 0 || hasControls(view, start, end)) return undefined;
    strings.push(json.subarray(start, end));
    text += whole.slice(kept, start);
    kept = end;
    name = whole.indexOf(field, end + 1);
  }
  return { text: text + whole.slice(kept), strings };
}

/** Where the string begins that is the value behind a name; -1 when something else comes there. */
function stringAfter(json: Buffer, from: number): number {
  let at = from;
  let colon = false;
  for (;;) {
    const byte = json[at++];
    if (byte === QUOTE) return colon ? at : -1;
    if (byte === COLON && !colon) colon = true;
    else if (byte === undefined || byte > SPACE) return -1;
  }
}

/** Whether ASCII holds a control character that JSON forbids in a string: one below the space. */
function hasControls(view: DataView, start: number, end: number): boolean {
  let at = start;
  let marks = 0;
  // Four at a time, sixteen a round: the high bit of a difference shows a byte that was too small.
  for (; at + 16 <= end; at += 16) {
    marks |=
      (view.getInt32(at, true) - SPACES) |
      (view.getInt32(at + 4, true) - SPACES) |
      (view.getInt32(at + 8, true) - SPACES) |
      (view.getInt32(at + 12, true) - SPACES);
  }
  if ((marks & 0x80808080) !== 0) return true;
  for (; at < end; at++) if (view.getUint8(at) < SPACE) return true;
  return false;
}
