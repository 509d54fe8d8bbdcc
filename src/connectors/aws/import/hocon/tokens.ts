import { ContentError } from '../../../../input/files/problem.ts';

export interface Token {
  /** Punctuation is its own kind, and `:` counts as `=`. */
  readonly kind:
    | 'word'
    | 'quoted'
    | 'space'
    | 'newline'
    | 'end'
    | '{'
    | '}'
    | '['
    | ']'
    | ','
    | '='
    | '+='
    | '${'
    | '${?';
  readonly text: string;
  readonly line: number;
}

const COMMENT = /(?:#|\/\/)[^\r\n]*/y;
const NEWLINE = /\r\n?|\n/y;
const SPACE = /[ \t][ \t\v]*/y;
const PUNCTUATION = /[{}[\],=:]|\+=|\$\{\??/y;
const MULTI_LINE = /"""[^]*?"{3,}/y;
const QUOTED = /"[^"\\\r\n]*(?:\\.[^"\\\r\n]*)*"/y;
/** A plus sign needs quotes, except in an exponent. */
const WORD = /(?:-?\d(?:\.\d*)?e\+(?=\d))?[^$"{}[\]:=,+#`^?!@*&\\ \t\r\n]+/iy;

export function syntaxError(cause: string, line: number): ContentError {
  return new ContentError(
    `not valid HOCON: ${cause}. Check the braces, and put values with special characters in double quotes`,
    line,
  );
}

/** Reads tokens one at a time, without the comments. */
export class Tokens {
  readonly #text: string;
  #at = 0;
  #line = 1;
  #next: Token;

  constructor(text: string) {
    // No-break spaces are white space in HOCON.
    this.#text = text.replaceAll('\u00a0', ' ');
    this.#next = this.#read();
  }

  peek(): Token {
    return this.#next;
  }

  isAt(...kinds: readonly Token['kind'][]): boolean {
    return kinds.includes(this.#next.kind);
  }

  take(): Token {
    const token = this.#next;
    this.#next = this.#read();
    return token;
  }

  skipBlanks(): void {
    while (this.isAt('space', 'newline')) this.take();
  }

  #read(): Token {
    this.#match(COMMENT);
    const line = this.#line;
    const first = this.#text[this.#at];
    if (first === undefined) return { kind: 'end', text: '', line };
    if (first === '"') return { kind: 'quoted', text: this.#readString(), line };
    if (first === '|') throw new ContentError('a value contains "|". Put it in double quotes', line);
    if (this.#match(NEWLINE) !== undefined) return { kind: 'newline', text: '', line: this.#line++ };
    const space = this.#match(SPACE);
    if (space !== undefined) return { kind: 'space', text: space, line };
    const mark = this.#match(PUNCTUATION);
    if (mark !== undefined) return { kind: mark === ':' ? '=' : (mark as Token['kind']), text: mark, line };
    const word = this.#match(WORD);
    if (word === undefined) throw syntaxError(`Unexpected character '${first}'`, line);
    return { kind: 'word', text: word, line };
  }

  #readString(): string {
    const isMultiLine = this.#text.startsWith('"""', this.#at);
    const written = this.#match(isMultiLine ? MULTI_LINE : QUOTED);
    if (written === undefined) throw syntaxError('The string is not closed', this.#line);
    if (isMultiLine) {
      this.#line += written.split('\n').length - 1;
      return written.slice(3, -3);
    }
    try {
      return JSON.parse(written.replaceAll(/\\./g, (escape) => (escape === "\\'" ? "'" : escape))) as string;
    } catch {
      throw new ContentError(
        'a string has a control character or an unknown escape. Write a tab as \\t and a backslash as \\\\',
        this.#line,
      );
    }
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0];
    this.#at += found?.length ?? 0;
    return found;
  }
}
