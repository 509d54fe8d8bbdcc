/** C0 and C1 controls, DEL, the controls that reorder text, and Unicode's line and paragraph separators. */
const CONTROLS = /[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu;
const CONTROLS_EXCEPT_LAYOUT = new RegExp(String.raw`(?![\t\n]|\r\n)${CONTROLS.source}`, 'gu');

/** Replaces every character that a terminal would act on instead of showing. */
export function replaceControls(text: string, replacement: string): string {
  return text.replace(CONTROLS, replacement);
}

/** Text for one line of a terminal: every control character is shown as an escape, such as `\u001b`. */
export function escapeLine(text: string): string {
  return text.replace(CONTROLS, escaped);
}

/** Like `escapeLine`, but keeps tabs and line ends. The escapes are JSON's, so JSON text keeps its value. */
export function escapeLines(text: string): string {
  return text.replace(CONTROLS_EXCEPT_LAYOUT, escaped);
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** Text in one line: control characters shown as dots, cut at `max` characters. */
export function oneLine(text: string, max = 80): string {
  const line = replaceControls(text, '·');
  return line.length <= max ? line : `${line.slice(0, max - 1)}…`;
}
