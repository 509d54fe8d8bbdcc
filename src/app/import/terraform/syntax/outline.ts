import { ContentError, pastingError } from '../../../../input/files/problem.ts';
import type { Expression } from './expression.ts';

/** Levels of blocks, brackets and operators that enclose each other. The parser's work grows with their number. */
const NESTING_MAX = 200;

export interface Position {
  readonly file: string;
  readonly line: number;
}

export interface Attribute extends Position {
  /** Parses the expression on first use. Throws ContentError. */
  expression(): Expression;
}

export interface Body extends Position {
  readonly attributes: ReadonlyMap<string, Attribute>;
  readonly blocks: readonly Block[];
}

export interface Block extends Body {
  readonly type: string;
  readonly labels: readonly string[];
}

const SPACE = /(?:[ \t\r\n]+|(?:#|\/\/)[^\n]*|\/\*[^]*?\*\/)/y;
const NAME = /[\p{ID_Start}_][\p{ID_Continue}-]*/uy;
const LABEL = /"[^"\n]*"/y;
const EQUALS = /=(?!=)/y;
const CODE =
  /[\p{ID_Start}_][\p{ID_Continue}-]*|(?:#|\/\/)[^\n]*|\/\*[^]*?(?:\*\/|$)|<<-?[\p{ID_Continue}-]+\r?\n|==|[^]/uy;
const QUOTED = /\$\$\{|%%\{|[$%]\{|\\.|[^"\\$%\n]+|[^]/y;
const HEREDOC = /\$\$\{|%%\{|[$%]\{|[^$%\n]+|[^]/y;
const LOOSE_HEREDOC = /<<-?[\p{ID_Continue}-]+[ \t]/uy;
const REST_OF_LINE = /[^\n]*/y;
const DIRECTIVE = /~?\s*(if|for|end)/y;
const CLOSERS: Readonly<Record<string, string>> = { '(': ')', '[': ']', '{': '}' };

/** Something that is open: a bracket, a string or a heredoc. */
interface Frame {
  readonly kind: 'code' | 'quoted' | 'heredoc';
  readonly closer: string;
  readonly line: number;
  /** The levels around it. */
  readonly base: number;
  /** The operators or directives in it that enclose the current position. */
  depth: number;
}

/**
 * Splits HCL into blocks and attributes with their lines, which the library does not report. The expressions are left to `parse`.
 * Its methods throw ContentError.
 */
export class Outline {
  readonly #file: string;
  readonly #text: string;
  #at = 0;
  #line = 1;

  constructor(file: string, text: string) {
    this.#file = file;
    this.#text = text;
  }

  body(parse: (source: string, position: Position) => Expression, opened?: number, depth = 0): Body {
    if (depth > NESTING_MAX) throw this.#tooDeep();
    const attributes = new Map<string, Attribute>();
    const blocks: Block[] = [];
    const file = this.#file;
    while (true) {
      this.#skipSpace();
      if (opened !== undefined && this.#take(/\}/y) !== undefined) break;
      if (this.#at === this.#text.length) {
        if (opened === undefined) break;
        throw this.#error('the block is not closed with }', opened);
      }
      const line = this.#line;
      const name = this.#take(NAME);
      if (name === undefined) throw this.#error('expected the name of an argument or a block');
      this.#skipSpace();
      if (this.#take(EQUALS) === undefined) {
        const labels = this.#labels(line);
        blocks.push({ ...this.body(parse, line, depth + 1), type: name, labels });
        continue;
      }
      if (attributes.has(name)) throw this.#error(`the argument ${name} is set twice`, line);
      const source = this.expression();
      let parsed: Expression | undefined;
      attributes.set(name, { file, line, expression: () => (parsed ??= parse(source, { file, line })) });
    }
    return { file, line: opened ?? 1, attributes, blocks };
  }

  /** The source of the expression at the current position. It ends with its line, or with the block around it. */
  expression(): string {
    const start = this.#at;
    const outer: Frame = { kind: 'code', closer: '', line: this.#line, base: 0, depth: 0 };
    const open: Frame[] = [];
    while (this.#at < this.#text.length) {
      if (open.length === 0 && '\n}'.includes(this.#text.charAt(this.#at))) break;
      const frame = open.at(-1) ?? outer;
      const next = frame.kind === 'code' ? this.#inCode(frame) : this.#inTemplate(frame);
      const base = frame.base + frame.depth + 1;
      if (base > NESTING_MAX) throw this.#tooDeep();
      if (next === 'closed') open.pop();
      else if (next !== undefined) open.push({ ...next, line: this.#line, base, depth: 0 });
    }
    const last = open.at(-1);
    if (last !== undefined) throw this.#error(`the closing ${last.closer} is missing`, last.line);
    return this.#text.slice(start, this.#at);
  }

  #inCode(frame: Frame): Pick<Frame, 'kind' | 'closer'> | 'closed' | undefined {
    if (this.#peek(LOOSE_HEREDOC) !== null)
      throw this.#error('the line must end after the marker of a heredoc. Remove the spaces behind it');
    const token = this.#take(CODE) ?? '';
    if (token === frame.closer) return 'closed';
    if (/^[)\]}]$/.test(token))
      throw this.#error(`unexpected ${token}. Check the brackets from line ${frame.line} on`);
    if (/^([-+*/%?!<>&|[]|==)$/.test(token)) frame.depth++;
    else if (token === ',' || (token === '\n' && frame.closer === '}')) frame.depth = 0;
    if (token === '"') return { kind: 'quoted', closer: token };
    if (token.startsWith('<<')) return { kind: 'heredoc', closer: token.replace(/^<<-?/, '').trim() };
    return Object.hasOwn(CLOSERS, token) ? { kind: 'code', closer: CLOSERS[token] ?? '' } : undefined;
  }

  #inTemplate(frame: Frame): Pick<Frame, 'kind' | 'closer'> | 'closed' | undefined {
    const isLineStart = frame.kind === 'heredoc' && this.#text[this.#at - 1] === '\n';
    if (isLineStart && this.#peek(REST_OF_LINE)?.[0].trim() === frame.closer) {
      this.#take(REST_OF_LINE);
      return 'closed';
    }
    const token = this.#take(frame.kind === 'quoted' ? QUOTED : HEREDOC);
    if (frame.kind === 'quoted' && token === '"') return 'closed';
    if (frame.kind === 'quoted' && token === '\n') throw this.#error('the closing " is missing', frame.line);
    const directive = token === '%{' ? this.#peek(DIRECTIVE)?.[1] : undefined;
    if (directive !== undefined) frame.depth += directive === 'end' ? -1 : 1;
    return token === '${' || token === '%{' ? { kind: 'code', closer: '}' } : undefined;
  }

  #labels(line: number): string[] {
    const labels: string[] = [];
    while (this.#take(/\{/y) === undefined) {
      const label = this.#take(LABEL)?.slice(1, -1) ?? this.#take(NAME);
      if (label === undefined) throw this.#error('expected = after an argument, or { after a block', line);
      labels.push(label);
      this.#skipSpace();
    }
    return labels;
  }

  #skipSpace(): void {
    while (this.#take(SPACE) !== undefined);
  }

  #peek(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.#at;
    return pattern.exec(this.#text);
  }

  #take(pattern: RegExp): string | undefined {
    const token = this.#peek(pattern)?.[0];
    if (token === undefined) return undefined;
    this.#at += token.length;
    for (let at = token.indexOf('\n'); at >= 0; at = token.indexOf('\n', at + 1)) this.#line++;
    return token;
  }

  #tooDeep(): ContentError {
    return this.#error(`blocks, brackets and operators are nested more than ${NESTING_MAX} levels deep`);
  }

  #error(cause: string, line = this.#line): ContentError {
    return pastingError(this.#text, line) ?? new ContentError(`not valid HCL: ${cause}`, line);
  }
}
