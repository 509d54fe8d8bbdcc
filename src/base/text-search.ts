/** Up to this length, even the worst case of `indexOf` is a small multiple of the text's length. */
const SHORT_NEEDLE_LENGTH_MAX = 16;

/** Returns the position of the first match at or after `from`, or -1. */
export type TextFinder = (text: string, from?: number) => number;

/**
 * Prepares a search for a text that a client has chosen. `indexOf` can take the product of both lengths, for example for
 * `a…aba…a` in a text of `a`s. This is the Knuth-Morris-Pratt algorithm, which takes their sum.
 */
export function textFinder(needle: string): TextFinder {
  if (needle.length <= SHORT_NEEDLE_LENGTH_MAX) return (text, from) => text.indexOf(needle, from);
  const head = needle.slice(0, SHORT_NEEDLE_LENGTH_MAX);
  const codes = Uint16Array.from({ length: needle.length }, (_, at) => needle.charCodeAt(at));
  const borders = bordersOf(codes);
  return (text, from = 0) => {
    let matched = 0;
    for (let at = Math.max(from, 0); text.length - at >= codes.length - matched; at++) {
      if (matched === 0) {
        // Most texts do not contain the head at all, and `indexOf` skips them much faster than this loop.
        at = text.indexOf(head, at);
        if (at < 0) return -1;
      }
      const code = text.charCodeAt(at);
      while (matched > 0 && codes[matched] !== code) matched = borders[matched - 1] ?? 0;
      if (codes[matched] === code && ++matched === codes.length) return at + 1 - matched;
    }
    return -1;
  };
}

/** Prepares a test for whether a text contains `needle`, whatever the case of their letters. */
export function containsIgnoringCase(needle: string): (text: string) => boolean {
  if (needle === '') return () => true;
  const find = textFinder(needle.toLowerCase());
  return (text) => find(text.toLowerCase()) >= 0;
}

/** For each prefix of the needle, the length of its longest proper prefix that is also its suffix. */
function bordersOf(codes: Uint16Array): Int32Array {
  const borders = new Int32Array(codes.length);
  for (let at = 1, length = 0; at < codes.length; at++) {
    while (length > 0 && codes[at] !== codes[length]) length = borders[length - 1] ?? 0;
    if (codes[at] === codes[length]) length++;
    borders[at] = length;
  }
  return borders;
}
