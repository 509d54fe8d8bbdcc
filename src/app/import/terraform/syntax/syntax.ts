import type { ExpansionBudget } from '../../../../input/files/expansion.ts';
import { ContentError } from '../../../../input/files/problem.ts';
import { FileError } from '../../../../input/files/read-file.ts';
import { literal, TreeReader, type Expression, type SyntaxNode } from './expression.ts';
import { Outline, type Body, type Position } from './outline.ts';
import type { ParseSource } from './parser-thread.ts';

const EXPRESSION_CHARS_MAX = 512 * 1024;
/** The steps that a call of the parser costs, apart from those for its characters. */
const PARSE_STEPS = 50;
const TEMPLATE_END = 'END_OF_POLYMQ_TEMPLATE';
/** Most arguments are this simple, and need no call of the parser. */
const PLAIN = /^\s*(?:"([^"\\$%]*)"|(\d{1,15}|true|false))\s*$/;
/** The position, the summary and the first sentence of the detail in the parser's error, which also quotes the whole source. */
const PARSER_ERROR = /': :(\d+),[\d,-]+: ([^;\n]+)(?:; (.*?)(?:\.\s|\.?$))?/;

/** Turns a ContentError into a FileError that names `file`, because an import reads many files. */
export function inFile<T>(file: string, read: () => T, linesBefore = 0): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof ContentError)) throw error;
    const line = error.line === undefined ? undefined : Math.max(1, error.line + linesBefore);
    throw new FileError(new ContentError(error.message, line).inFile(file));
  }
}

/** Reads HCL. Its methods throw FileError with the file and the line. */
export class Syntax {
  readonly #parse: ParseSource;
  readonly #budget: ExpansionBudget;
  readonly #parsed = new Map<string, Expression>();

  constructor(parse: ParseSource, budget: ExpansionBudget) {
    this.#parse = parse;
    this.#budget = budget;
  }

  body(file: string, text: string): Body {
    return inFile(file, () => new Outline(file, text).body((source, at) => this.expression(source, at)));
  }

  expression(source: string, { file, line }: Position): Expression {
    const [, text, scalar] = PLAIN.exec(source) ?? [];
    if (text !== undefined) return literal(text);
    if (scalar !== undefined) return literal(/^\d/.test(scalar) ? Number(scalar) : scalar === 'true');
    return this.#parsed.getOrInsertComputed(source, () =>
      inFile(file, () => this.#parseNew(`${source}\n`), line - 1),
    );
  }

  /** A template file, or a string of a JSON file. If it is one interpolation and nothing else, the value keeps its type. */
  template(text: string, { file, line }: Position): Expression {
    if (!/[$%]\{/.test(text)) return literal(text);
    // The dot keeps a last `~}` from stripping the line break, so that exactly these two characters can be removed.
    const parsed = this.expression(`<<${TEMPLATE_END}\n${text}.\n${TEMPLATE_END}`, { file, line: line - 1 });
    if (parsed.kind !== 'template') return parsed;
    const items = parsed.items.slice(0, -1);
    const last = parsed.items.at(-1);
    const end = last?.kind === 'literal' ? String(last.value).slice(0, -2) : '';
    if (end === '' && items.length === 1 && items[0] !== undefined) return items[0];
    return { kind: 'template', items: [...items, literal(end)] };
  }

  #parseNew(source: string): Expression {
    if (source.length > EXPRESSION_CHARS_MAX)
      throw new ContentError(`the expression has more than ${EXPRESSION_CHARS_MAX} characters`, 1);
    // This checks the nesting of sources that do not come from an outline.
    new Outline('', source).expression();
    this.#budget.spend(PARSE_STEPS);
    this.#budget.spendChars(source.length);
    const tree = this.#parse(source);
    if (typeof tree !== 'string') return new TreeReader(source).read(tree as SyntaxNode);
    const isQuoting = tree.includes(source);
    const [, line = '0', summary, detail] = PARSER_ERROR.exec(tree.replace(source, '')) ?? [];
    const cause = [summary ?? (isQuoting ? 'the expression cannot be parsed' : tree), detail].filter(Boolean);
    throw new ContentError(`not valid HCL: ${cause.join('. ')}`, Number(line) + 1);
  }
}
