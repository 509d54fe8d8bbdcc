import { stringifyMember } from '../../../../base/exact-json.ts';
import { parseJson } from '../../../../input/files/json.ts';
import { ContentError } from '../../../../input/files/problem.ts';
import { isTable, type Table } from '../../../../input/schemas/read.ts';
import { literal, numberLiteral, type Expression } from './expression.ts';
import type { Attribute, Block, Body, Position } from './outline.ts';
import { inFile, type Syntax } from './syntax.ts';

/** The number of labels of each top-level block that is read. */
const LABELS: Readonly<Record<string, number>> = {
  resource: 2,
  data: 2,
  ephemeral: 2,
  variable: 1,
  output: 1,
  module: 1,
  provider: 1,
  locals: 0,
};
const KEY_OR_LINE = /("[^"\\\n]*(?:\\.[^"\\\n]*)*")(\s*:)?|\n/g;

/** Reads Terraform's JSON syntax. Nested blocks become attributes, because only a provider's schema tells the two apart. */
export class JsonBody {
  readonly #file: string;
  readonly #syntax: Syntax;
  readonly #data: Table;
  /** The lines on which each key appears. */
  readonly #lines = new Map<string, number[]>();

  constructor(file: string, text: string, syntax: Syntax) {
    this.#file = file;
    this.#syntax = syntax;
    this.#data = inFile(file, () => {
      const data = parseJson(text);
      if (!isTable(data)) throw new ContentError('the file must hold a JSON object');
      return data;
    });
    let line = 1;
    for (const [, key, colon] of text.matchAll(KEY_OR_LINE))
      if (key === undefined) line++;
      else if (colon !== undefined && this.#lines.get(key)?.push(line) === undefined)
        this.#lines.set(key, [line]);
  }

  /** The content of a `.tf.json` file. */
  configuration(): Body {
    const start = { file: this.#file, line: 1 };
    const blocks = Object.entries(LABELS).flatMap(([type, count]) =>
      this.#blocks({ ...this.#positionOf(type, start), type, labels: [] }, this.#data[type], count),
    );
    return { ...start, attributes: new Map(), blocks };
  }

  /** The content of a `.tfvars.json` file. */
  variables(): Body {
    return this.#body(this.#data, { file: this.#file, line: 1 }, 'variable');
  }

  #blocks(head: Omit<Block, 'attributes' | 'blocks'>, value: unknown, labelCount: number): Block[] {
    if (Array.isArray(value)) return value.flatMap((item) => this.#blocks(head, item, labelCount));
    if (!isTable(value)) return [];
    if (head.labels.length === labelCount) return [{ ...head, ...this.#body(value, head, head.type) }];
    return entriesOf(value).flatMap(([label, inner]) =>
      this.#blocks(
        { ...head, ...this.#positionOf(label, head), labels: [...head.labels, label] },
        inner,
        labelCount,
      ),
    );
  }

  #body(table: Table, { file, line }: Position, type: string): Body {
    const attributes = new Map<string, Attribute>();
    const blocks: Block[] = [];
    for (const [name, value] of entriesOf(table)) {
      const at = this.#positionOf(name, { file, line });
      if (name === 'dynamic') blocks.push(...this.#blocks({ ...at, type: name, labels: [] }, value, 1));
      else if (name === 'content' && type === 'dynamic')
        blocks.push(...this.#blocks({ ...at, type: name, labels: [] }, value, 0));
      else {
        const isBare = /^(type variable|provider resource|provider data|iterator dynamic)$/.test(
          `${name} ${type}`,
        );
        let parsed: Expression | undefined;
        const parse = (): Expression =>
          isBare && typeof value === 'string'
            ? this.#syntax.expression(value, at)
            : this.#member(table, name, type === 'variable' ? undefined : at);
        attributes.set(name, { ...at, expression: () => (parsed ??= parse()) });
      }
    }
    return { file, line, attributes, blocks };
  }

  /** Only its holder knows all digits of a long number. */
  #member(holder: object, key: string, at: Position | undefined): Expression {
    const value = (holder as Table)[key];
    return typeof value === 'number'
      ? numberLiteral(stringifyMember(holder, key))
      : this.#expression(value, at);
  }

  /** Without a position, strings are not templates. */
  #expression(value: unknown, at: Position | undefined): Expression {
    if (Array.isArray(value))
      return { kind: 'list', items: value.map((_, index) => this.#member(value, String(index), at)) };
    if (isTable(value))
      return {
        kind: 'object',
        entries: Object.keys(value).map((key) => [this.#expression(key, at), this.#member(value, key, at)]),
      };
    if (typeof value === 'string' && at !== undefined) return this.#syntax.template(value, at);
    return literal(value as string | number | boolean | null);
  }

  /** The first place of a key from its parent's line on. */
  #positionOf(key: string, parent: Position): Position {
    const lines = this.#lines.get(JSON.stringify(key)) ?? [];
    let [low, high] = [0, lines.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((lines[middle] ?? 0) < parent.line) low = middle + 1;
      else high = middle;
    }
    return { file: this.#file, line: lines[low] ?? parent.line };
  }
}

/** The key `//` is a comment. */
function entriesOf(table: Table): [string, unknown][] {
  return Object.entries(table).filter(([key]) => key !== '//');
}
