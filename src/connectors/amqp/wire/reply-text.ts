/** Longest text of a short string, in bytes. */
const TEXT_BYTES_MAX = 255;
const ELLIPSIS = '...';
/** A name is never cut below this, so that it can still be recognized. */
const NAME_BYTES_MIN = 12;
/** When a text is cut in the middle, this much of its start is kept: the reply's name and the first words. */
const HEAD_BYTES = 64;
/** Only this much of each end of a text is searched for names, because a client's value can be as large as a frame. */
const SEARCHED_BYTES = 1024;
/** A name or a value in quotes. It may itself hold a quote, as in `'Ann's queue'`. */
const QUOTED = /(?<=[ ,<](['"]))[^ ,.:;>'"].*?(?=\1(?:[ ,.:;>]|$))/gs;

/**
 * Fits an error's text into 255 bytes of UTF-8. The rule and the advice come after the names that a client chose, so the longest
 * names are cut and end with `...`. If that is not enough, or a name is not in quotes, the text is cut in its middle.
 */
export function fitReplyText(whole: string): string {
  if (fits(whole)) return whole;
  const text = cutMiddle(whole, SEARCHED_BYTES, SEARCHED_BYTES);
  const withNamesOf = (bytesMax: number): string =>
    text.replace(QUOTED, (name) => cutMiddle(name, bytesMax, 0));
  if (!fits(withNamesOf(NAME_BYTES_MIN)))
    return cutMiddle(text, HEAD_BYTES, TEXT_BYTES_MAX - HEAD_BYTES - ELLIPSIS.length);
  // A binary search for the most that each name can keep.
  let kept = NAME_BYTES_MIN;
  for (let step = 128; step >= 1; step /= 2) if (fits(withNamesOf(kept + step))) kept += step;
  return withNamesOf(kept);
}

function fits(text: string): boolean {
  return Buffer.byteLength(text) <= TEXT_BYTES_MAX;
}

/** Keeps at most so many bytes of each end, in whole characters. */
function cutMiddle(text: string, headBytes: number, tailBytes: number): string {
  const bytes = Buffer.from(text);
  if (bytes.length <= headBytes + ELLIPSIS.length + tailBytes) return text;
  const isInsideCharacter = (at: number): boolean => ((bytes[at] ?? 0) & 0xc0) === 0x80;
  let [headEnd, tailStart] = [headBytes, bytes.length - tailBytes];
  while (isInsideCharacter(headEnd)) headEnd--;
  while (isInsideCharacter(tailStart)) tailStart++;
  return bytes.toString('utf8', 0, headEnd) + ELLIPSIS + bytes.toString('utf8', tailStart);
}
