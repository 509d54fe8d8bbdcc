/** The longest escape for one UTF-16 code unit: `\u00dc`. */
export const ESCAPE_LENGTH_MAX = 6;

const ESCAPE = /\\(?:u([\da-fA-F]{4})|(["\\/bfnrt]))/g;
const CONTROLS: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' };

/** Replaces JSON's escapes in any text, also in a part of a document. Everything else stays. */
export function withoutJsonEscapes(text: string): string {
  return text.replaceAll(ESCAPE, (_escape, code: string | undefined, character: string) =>
    code === undefined ? (CONTROLS[character] ?? character) : String.fromCharCode(Number.parseInt(code, 16)),
  );
}
