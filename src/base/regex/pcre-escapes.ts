/** A construct that is valid in PCRE, or looks like one, and that the matcher does not implement. */
export class UnsupportedSyntaxError extends SyntaxError {
  constructor(what: string, text: string) {
    super(`Unsupported syntax in a regular expression: ${what} (${text})`);
  }
}

/** The members of each POSIX class. Every member is a range, so that a hyphen next to the class stays a hyphen. */
export const POSIX_CLASSES: ReadonlyMap<string, string> = new Map([
  ['alnum', '0-9A-Za-z'],
  ['alpha', 'A-Za-z'],
  ['ascii', String.raw`\x00-\x7f`],
  ['blank', String.raw`\t-\t -\x20`],
  ['cntrl', String.raw`\x00-\x1f\x7f-\x7f`],
  ['digit', '0-9'],
  ['graph', '!-~'],
  ['lower', 'a-z'],
  ['print', ' -~'],
  ['punct', String.raw`!-/:-@\[-\x60{-~`],
  ['space', String.raw`\t-\r -\x20`],
  ['upper', 'A-Z'],
  ['word', '0-9A-Z_-_a-z'],
  ['xdigit', '0-9A-Fa-f'],
]);

/** One character, as its code point, or a set of characters, as a JavaScript expression for the flag `u`. */
export type Member = number | string;

const SETS: Readonly<Record<string, string>> = {
  d: '0-9',
  w: String.raw`\w`,
  s: String.raw`\s`,
  h: String.raw`\t\p{Zs}`,
  v: String.raw`\n-\r\x85\u2028\u2029`,
};
const CONTROLS: Readonly<Record<string, number>> = { a: 7, b: 8, t: 9, n: 10, f: 12, r: 13, e: 27 };
const PCRE_PROPERTIES: Readonly<Record<string, string>> = {
  'L&': String.raw`\p{LC}`,
  Xan: String.raw`\p{L}\p{N}`,
  Xwd: String.raw`\p{L}\p{N}_`,
  Xsp: String.raw`\s`,
  Xps: String.raw`\s`,
};
const CODE_POINT_MAX = 0x10ffff;

/** An escape that stands for a character or a set of characters. */
export const ESCAPE =
  /\\(?:[pP](?:\{[^}]*\}|[A-Za-z])|x\{[\da-fA-F]+\}|x[\da-fA-F]{0,2}|u[\da-fA-F]{4}|o\{[0-7]+\}|[0-7]{1,3}|c[ -~]|[^])/uy;

export function setOf(members: string, negated: boolean): string {
  return `[${negated ? '^' : ''}${members}]`;
}

/** The meaning of a text that matched `ESCAPE`. Throws SyntaxError. */
export function memberOf(escape: string): Member {
  const [, letter = '', ...tail] = escape;
  const rest = tail.join('').replace(/^\{|\}$/g, '');
  const set = SETS[letter.toLowerCase()];
  if (set !== undefined) return setOf(set, letter < 'a');
  if (letter === 'N') return setOf(String.raw`\n`, true);
  if (/[0-7]/.test(letter)) return parseInt(letter + rest, 8);
  if (letter === 'x' || (rest !== '' && /[uo]/.test(letter))) {
    const code = parseInt(`0${rest}`, letter === 'o' ? 8 : 16);
    if (code <= CODE_POINT_MAX) return code;
  } else if (letter === 'c' && tail.length > 0) return escape.toUpperCase().charCodeAt(2) ^ 0x40;
  else if (rest !== '') return propertyOf(rest, letter === 'P', escape);
  // Any other escaped character stands for itself, except the letters that have a meaning in some version of PCRE or Perl.
  if (/[CLPUXcgklopux]/.test(letter)) throw new UnsupportedSyntaxError('escape', escape);
  return CONTROLS[letter] ?? letter.codePointAt(0) ?? 0;
}

function propertyOf(text: string, negated: boolean, escape: string): string {
  const name = text.replace(/^\^/, '');
  const own = Object.hasOwn(PCRE_PROPERTIES, name) ? PCRE_PROPERTIES[name] : undefined;
  const members = own ?? [`\\p{${name}}`, `\\p{Script=${name}}`].find((one) => isValid(one, 'u'));
  if (members === undefined) throw new UnsupportedSyntaxError('unknown Unicode property', escape);
  return setOf(members, negated !== (name !== text));
}

/** Whether JavaScript accepts the expression. */
export function isValid(source: string, flags: string): boolean {
  try {
    new RegExp(source, flags);
    return true;
  } catch {
    return false;
  }
}
