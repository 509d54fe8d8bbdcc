import { ContentError } from '../../../../input/files/problem.ts';

export interface ForExpression {
  readonly kind: 'for';
  readonly keyName: string;
  readonly valueName: string;
  readonly collection: Expression;
  /** Undefined: the result is a list. */
  readonly key: Expression | undefined;
  readonly value: Expression;
  readonly condition: Expression | undefined;
  readonly isGrouped: boolean;
}

export type Expression =
  | { readonly kind: 'literal'; readonly value: string | number | boolean | null }
  | { readonly kind: 'name'; readonly name: string }
  | { readonly kind: 'index'; readonly of: Expression; readonly key: Expression }
  | { readonly kind: 'splat'; readonly of: Expression; readonly each: Expression }
  | { readonly kind: 'list' | 'template'; readonly items: readonly Expression[] }
  | { readonly kind: 'object'; readonly entries: readonly (readonly [Expression, Expression])[] }
  | {
      readonly kind: 'call';
      readonly name: string;
      readonly items: readonly Expression[];
      readonly expands: boolean;
    }
  | { readonly kind: 'operation'; readonly operator: string; readonly items: readonly Expression[] }
  | {
      readonly kind: 'conditional';
      readonly test: Expression;
      readonly yes: Expression;
      readonly no: Expression;
    }
  | ForExpression;

/** The name by which the `each` of a splat refers to the current item. No file can write it. */
export const SPLAT_ITEM = '[*]';

interface Ranged {
  readonly range: Readonly<Record<'start' | 'end', { readonly byte: number }>>;
}

/** A node of the library's tree. Parentheses, the keys of objects and the item of a splat have an empty type. */
export interface SyntaxNode extends Ranged {
  readonly type: string;
  readonly children: readonly SyntaxNode[];
  readonly meta?: {
    readonly type?: string;
    /** The node's whole source. Its `range` covers only the first part of that. */
    readonly value?: string;
    readonly name?: string;
    readonly operator?: string;
    readonly expandedFinalArgument?: boolean;
    readonly traversal?: readonly (Ranged & { readonly type: string; readonly segment?: string })[];
    readonly keyVar?: string;
    readonly valVar?: string;
    readonly keyExpression?: string;
    readonly conditionalExpression?: string;
    readonly groupedValue?: boolean;
  };
}

/** The kind of template that a text stands in. */
interface Quoting {
  readonly isHeredoc: boolean;
  /** The indentation that `<<-` removes. */
  readonly indent: number;
}

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' };
const STRING_OR_COMMENT = /("[^"\\]*(?:\\.[^"\\]*)*")|\/\*[^]*?\*\/|(?:#|\/\/).*/g;

export const literal = (value: string | number | boolean | null): Expression => ({ kind: 'literal', value });

/** A number that may have more digits than a double holds is converted when it is evaluated. */
export function numberLiteral(text: string): Expression {
  if (text.length <= 15 && !/e/i.test(text)) return literal(Number(text));
  return { kind: 'call', name: 'tonumber', items: [literal(text)], expands: false };
}

/** Converts the library's tree, whose texts are as they stand in the source: with escapes, indentation and the space that `~` removes. */
export class TreeReader {
  readonly #source: Buffer;

  constructor(source: string) {
    this.#source = Buffer.from(source);
  }

  read(node: SyntaxNode | undefined): Expression {
    if (node === undefined) throw new ContentError('the expression is incomplete');
    const { children, meta = {} } = node;
    const [first, second, third] = children;
    const items = (): Expression[] => children.map((child) => this.read(child));
    switch (node.type) {
      case 'literalValue':
        return /^\d/.test(this.#text(node))
          ? numberLiteral(this.#text(node))
          : literal(scalarOf(this.#text(node)));
      case 'scopeTraversal':
        return this.#traversal({ kind: 'name', name: meta.traversal?.[0]?.segment ?? '' }, node, 1);
      case 'relativeTraversal':
        return this.#traversal(this.read(first), node, 0);
      case 'index':
        return { kind: 'index', of: this.read(first), key: this.read(second) };
      case 'splat':
        return { kind: 'splat', of: this.read(first), each: this.read(second) };
      case 'tuple':
        return { kind: 'list', items: items() };
      case 'object':
        return { kind: 'object', entries: this.#entries(children) };
      case 'function':
        return {
          kind: 'call',
          name: meta.name ?? '',
          items: items(),
          expands: meta.expandedFinalArgument === true,
        };
      case 'unaryOp':
      case 'binaryOp':
        return { kind: 'operation', operator: meta.operator ?? '', items: items() };
      case 'conditional':
        return { kind: 'conditional', test: this.read(first), yes: this.read(second), no: this.read(third) };
      case 'for':
        return this.#for(node, (value) => this.read(value));
      case 'template':
        return this.#template(node, quotingOf(meta.value ?? ''));
      case 'templateWrap':
        return this.read(first);
      case '':
        return first === undefined ? { kind: 'name', name: SPLAT_ITEM } : this.read(first);
      default:
        throw new ContentError(`expressions of the kind ${node.type} are not supported`);
    }
  }

  #text({ range }: Ranged): string {
    return this.#source.toString('utf8', range.start.byte, range.end.byte);
  }

  #traversal(start: Expression, { meta }: SyntaxNode, from: number): Expression {
    return (meta?.traversal ?? []).slice(from).reduce((of: Expression, step): Expression => {
      const written =
        step.type === 'nameTraversal'
          ? undefined
          : this.#text(step)
              .replace(/^[.[]|\]$/g, '')
              .replace(STRING_OR_COMMENT, '$1')
              .trim();
      return {
        kind: 'index',
        of,
        key: literal(written === undefined ? (step.segment ?? '') : scalarOf(written)),
      };
    }, start);
  }

  #entries(children: readonly SyntaxNode[]): [Expression, Expression][] {
    return children.flatMap((key, at): [Expression, Expression][] => {
      if (at % 2 === 1) return [];
      return [
        [key.children.length === 0 ? literal(this.#text(key)) : this.read(key), this.read(children[at + 1])],
      ];
    });
  }

  #for(
    { children, meta = {} }: SyntaxNode,
    readValue: (node: SyntaxNode | undefined) => Expression,
  ): Expression {
    const rest = [...children];
    return {
      kind: 'for',
      keyName: meta.keyVar ?? '',
      valueName: meta.valVar ?? '',
      collection: this.read(rest.shift()),
      key: meta.keyExpression === undefined ? undefined : this.read(rest.shift()),
      value: readValue(rest.shift()),
      condition: meta.conditionalExpression === undefined ? undefined : this.read(rest.shift()),
      isGrouped: meta.groupedValue === true,
    };
  }

  #template(node: SyntaxNode | undefined, quoting: Quoting): Expression {
    const items = (node?.children ?? []).map((part): Expression => {
      const [first, second, third] = part.children;
      if (part.type === 'literalValue' && part.meta?.type === 'string')
        return literal(this.#literal(part, quoting));
      if (part.type === 'templateJoin' && first !== undefined) {
        const texts = this.#for(first, (body) => this.#template(body, quoting));
        return { kind: 'call', name: 'join', items: [literal(''), texts], expands: false };
      }
      if (part.type !== 'conditional' || part.meta?.value?.startsWith('%{') !== true) return this.read(part);
      const [yes, no] = [this.#template(second, quoting), this.#template(third, quoting)];
      return { kind: 'conditional', test: this.read(first), yes, no };
    });
    return { kind: 'template', items };
  }

  #literal(node: SyntaxNode, { isHeredoc, indent }: Quoting): string {
    const { start, end } = node.range;
    let text = this.#text(node);
    if (!isHeredoc) text = unescaped(text);
    else text = text.replace(/([$%])\1\{/g, '$1{');
    if (indent > 0) text = text.replace(new RegExp(`\n[ \t]{0,${indent}}`, 'g'), '\n');
    // In a heredoc, a marker strips only the line next to it.
    if (this.#source.toString('latin1', Math.max(0, start.byte - 2), start.byte) === '~}')
      text = isHeredoc ? text.replace(/^[ \t]*\n?/, '') : text.trimStart();
    if (!/^[$%]\{~/.test(this.#source.toString('latin1', end.byte, end.byte + 3))) return text;
    const kept = isHeredoc ? text.slice(0, -1).lastIndexOf('\n') + 1 : 0;
    return text.slice(0, kept) + text.slice(kept).trimEnd();
  }
}

function quotingOf(template: string): Quoting {
  const lines = template.startsWith('<<-') ? template.trimEnd().split('\n').slice(1, -1) : [];
  const indents = lines.map((line) => line.search(/\S/)).filter((indent) => indent >= 0);
  return {
    isHeredoc: template.startsWith('<<'),
    indent: indents.reduce((a, b) => Math.min(a, b), indents[0] ?? 0),
  };
}

function scalarOf(source: string): string | number | boolean | null {
  if (source.startsWith('"')) return unescaped(source.slice(1, -1));
  if (source === 'true' || source === 'false') return source === 'true';
  if (source === 'null') return null;
  return Number(source);
}

function unescaped(text: string): string {
  return text.replace(/\\(?:u[\da-fA-F]{4}|U[\da-fA-F]{8}|.)|\$\$\{|%%\{/g, (found) => {
    if (found.length > 3) return String.fromCodePoint(Number.parseInt(found.slice(2), 16));
    return ESCAPES[found.slice(1)] ?? found.slice(1);
  });
}
