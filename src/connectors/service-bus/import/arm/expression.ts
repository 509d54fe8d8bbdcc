import { checkNesting } from '../../../../input/files/expansion.ts';
import { notKnown } from '../../../kit/not-known.ts';

/** A property or an index is a call of `INDEX` with the collection and the key. Names are in lower case. */
export type Expression = string | number | { readonly name: string; readonly items: readonly Expression[] };

export const INDEX = '[]';

const TOKEN = /'[^']*(?:''[^']*)*'|-?\d+|[A-Za-z_$][\w$]*|\S/g;

/** Parses what stands between the brackets of a template's string. Throws NotKnown. */
export function parseExpression(source: string): Expression {
  const tokens = source.match(TOKEN) ?? [];
  let at = 0;
  const invalid = (): never => notKnown('an expression is not valid');
  const take = (token: string): boolean => tokens[at] === token && ++at > 0;
  const parse = (outerDepth: number): Expression => {
    let depth = outerDepth;
    checkNesting(depth);
    let token = tokens[at++] ?? invalid();
    if (/^'.*'$/s.test(token)) return token.slice(1, -1).replaceAll("''", "'");
    if (/^-?\d+$/.test(token)) return Number(token);
    // A function that the template defines has a namespace.
    if (take('.')) token += `.${tokens[at++] ?? ''}`;
    if (!/^[\w$.]+$/.test(token) || !take('(')) invalid();
    const items: Expression[] = [];
    while (!take(')')) items.push(items.length === 0 || take(',') ? parse(depth + 1) : invalid());
    let result: Expression = { name: token.toLowerCase(), items };
    while (tokens[at] === '.' || tokens[at] === '[') {
      checkNesting(++depth);
      const isProperty = tokens[at++] === '.';
      result = { name: INDEX, items: [result, isProperty ? (tokens[at++] ?? invalid()) : parse(depth)] };
      if (!isProperty && !take(']')) invalid();
    }
    return result;
  };
  const expression = parse(0);
  return at === tokens.length ? expression : invalid();
}
