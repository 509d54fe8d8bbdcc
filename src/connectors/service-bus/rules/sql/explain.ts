/** Says in plain words why a filter did not accept a message. */
import { truthOf, valueOf, type Scope } from './evaluate.ts';
import type { Predicate, Property, Scalar } from './syntax.ts';
import { toText, type Value } from './values.ts';

const SHOWN_CHARS_MAX = 80;
const SHOWN_CONDITIONS_MAX = 5;

export function showValue(value: Value): string {
  if (value === null) return 'null';
  const text = toText(value);
  const shown = text.length > SHOWN_CHARS_MAX ? `${text.slice(0, SHOWN_CHARS_MAX)}…` : text;
  return typeof value === 'string' ? `'${shown}'` : shown;
}

export function describeProperty(name: string, value: Value | undefined): string {
  return value === undefined ? `the message has no property ${name}` : `${name} is ${showValue(value)}`;
}

function propertiesIn(node: Predicate | Scalar): Property[] {
  const within = (...nodes: readonly (Predicate | Scalar)[]): Property[] => nodes.flatMap(propertiesIn);
  switch (node.kind) {
    case 'property':
      return [node];
    case 'constant':
    case 'newid':
      return [];
    case 'lookup': {
      const name = node.name.kind === 'constant' ? node.name.value : undefined;
      if (typeof name !== 'string') return within(node.name);
      return [{ kind: 'property', isSystem: false, name, key: name.toLowerCase() }];
    }
    case 'sign':
    case 'not':
      return within(node.operand);
    case 'arithmetic':
    case 'compare':
      return within(node.left, node.right);
    case 'in':
      return within(node.left, ...node.items);
    case 'like':
      return within(node.left, node.pattern, node.escape);
    case 'null':
    case 'exists':
      return [node.left];
    case 'and':
    case 'or':
      return within(...node.operands);
  }
}

/** The smallest conditions that keep `node` from being true. */
function culprits(node: Predicate, scope: Scope): Predicate[] {
  if (node.kind === 'or') return node.operands.flatMap((operand) => culprits(operand, scope));
  if (node.kind !== 'and') return [node];
  const first = node.operands.find((operand) => truthOf(operand, scope) !== true);
  return first === undefined ? [node] : culprits(first, scope);
}

export function explainMiss(filter: Predicate, scope: Scope): string {
  const conditions = culprits(filter, scope);
  const sentences = conditions.slice(0, SHOWN_CONDITIONS_MAX).map((condition) => {
    const facts = propertiesIn(condition).map((property) =>
      describeProperty((property.isSystem ? 'sys.' : '') + property.name, valueOf(property, scope)),
    );
    const shown = [...new Set(facts)].slice(0, SHOWN_CONDITIONS_MAX);
    const truth = truthOf(condition, scope) === undefined ? 'unknown' : 'false';
    return `${condition.source} is ${truth}${shown.length === 0 ? '' : `, because ${shown.join(' and ')}`}`;
  });
  const hidden = conditions.length - sentences.length;
  return [...sentences, ...(hidden > 0 ? [`${hidden} more alternatives are not true`] : [])].join('; ');
}
