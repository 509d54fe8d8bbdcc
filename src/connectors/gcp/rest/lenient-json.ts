/** A string in double or single quotes, a word with the colon after it, or a trailing comma. Each matches in linear time. */
const TOKEN =
  /"[^"\\]*(?:\\[^][^"\\]*)*"?|'([^'\\]*(?:\\[^][^'\\]*)*)('?)|([A-Za-z_]\w*)(\s*:)?|,(?=\s*[\]}])/g;

/**
 * Rewrites what Google's front end accepts beyond JSON, and its samples use: single quotes, names without quotes and trailing commas.
 * Anything else is left as it is, for the parser to refuse.
 */
export function toStrictJson(text: string): string {
  return text.replace(TOKEN, (token, ...[single, closing, word, colon]: (string | undefined)[]) => {
    if (single !== undefined) return closing === '' ? token : `"${single.replace(/\\[^]|"/g, requoted)}"`;
    if (word !== undefined) return colon === undefined ? token : `"${word}":`;
    return token === ',' ? '' : token;
  });
}

function requoted(piece: string): string {
  if (piece === '"') return '\\"';
  return piece === "\\'" ? "'" : piece;
}
