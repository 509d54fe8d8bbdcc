/** A text in a form that a browser's text field leaves unchanged, and the way back. */
export interface EditableText {
  readonly shown: string;
  /** Explains the form, unless it is the text itself. */
  readonly help?: string;
  /** The text that the field's content stands for. Throws for an unknown escape. */
  readonly read: (edited: string) => string;
}

/** Characters that a field would drop, replace or hide. A text area keeps line feeds, and both kinds of field keep tabs. */
const UNSAFE = /[\p{Cc}\ufeff]/gu;
const NAMED: Readonly<Record<string, string>> = { '\\': '\\', r: '\r', n: '\n', t: '\t' };

export const ESCAPES_HELP = String.raw`Control characters are shown as escapes, such as \r, \n and \u0000. Type \\ for a backslash.`;

/** For a text area. */
export function editableLines(text: string): EditableText {
  if (!hasUnsafe(text, '\n')) return { shown: text, read: (edited) => edited };
  const lines = text.split('\r\n');
  if (!lines.some((line) => hasUnsafe(line)))
    return {
      shown: lines.join('\n'),
      help: 'Lines end with CRLF, which is kept.',
      read: (edited) => edited.replaceAll('\n', '\r\n'),
    };
  return { shown: escaped(text, '\n'), help: ESCAPES_HELP, read: unescaped };
}

/** `kept` are the control characters besides the tab that the field can hold. */
export function hasUnsafe(text: string, kept = ''): boolean {
  for (const [character] of text.matchAll(UNSAFE)) if (!`\t${kept}`.includes(character)) return true;
  return false;
}

export function escaped(text: string, kept = ''): string {
  return text.replaceAll('\\', '\\\\').replace(UNSAFE, (character) => {
    if (`\t${kept}`.includes(character)) return character;
    const name = Object.keys(NAMED).find((one) => NAMED[one] === character);
    return `\\${name ?? `u${character.charCodeAt(0).toString(16).padStart(4, '0')}`}`;
  });
}

export function unescaped(text: string): string {
  return text.replace(/\\(u[\da-fA-F]{4}|.?)/gs, (escape, name: string) => {
    const character = name.length > 1 ? String.fromCharCode(parseInt(name.slice(1), 16)) : NAMED[name];
    if (character === undefined) throw new Error(`${escape} is not an escape. ${ESCAPES_HELP}`);
    return character;
  });
}
