import { channelNameProblem } from '../channel-name.ts';

const ONE = '*';
const REST = '>';

class Node<T> {
  /** The children by literal token. The child for `*` is in `one`. */
  children: Map<string, Node<T>> | undefined;
  one: Node<T> | undefined;
  /** `values` holds the patterns that end at this node, and `rest` those that continue with a final `>`. */
  values: Set<T> | undefined;
  rest: Set<T> | undefined;

  get isEmpty(): boolean {
    return (
      this.values === undefined &&
      this.rest === undefined &&
      this.one === undefined &&
      this.children === undefined
    );
  }
}

/**
 * Stores values under patterns of dot-separated tokens. `*` matches one token, and a final `>` matches one or more. The
 * cost of a lookup depends on the subject's tokens and the wildcard branches that they reach, not on the number of
 * patterns.
 */
export class SubjectTrie<T> {
  readonly #root = new Node<T>();

  add(pattern: string, value: T): void {
    let node = this.#root;
    const tokens = pattern.split('.');
    const last = tokens.length - 1;
    for (const [index, token] of tokens.entries()) {
      if (token === REST && index === last) {
        (node.rest ??= new Set()).add(value);
        return;
      }
      node = token === ONE ? (node.one ??= new Node()) : childOf(node, token);
    }
    (node.values ??= new Set()).add(value);
  }

  /** Does nothing if the value is not stored under the pattern. */
  remove(pattern: string, value: T): void {
    remove(this.#root, pattern.split('.'), 0, value);
  }

  /** Visits each value whose pattern matches, once for each matching pattern. */
  match(subject: string, visit: (value: T) => void): void {
    match(this.#root, subject.split('.'), 0, visit);
  }
}

function childOf<T>(node: Node<T>, token: string): Node<T> {
  const children = (node.children ??= new Map<string, Node<T>>());
  return children.getOrInsertComputed(token, () => new Node());
}

function remove<T>(node: Node<T>, tokens: readonly string[], at: number, value: T): void {
  const token = tokens[at];
  if (token === undefined) {
    node.values?.delete(value);
    if (node.values?.size === 0) node.values = undefined;
  } else if (token === REST && at === tokens.length - 1) {
    node.rest?.delete(value);
    if (node.rest?.size === 0) node.rest = undefined;
  } else if (token === ONE) {
    if (node.one === undefined) return;
    remove(node.one, tokens, at + 1, value);
    if (node.one.isEmpty) node.one = undefined;
  } else {
    const child = node.children?.get(token);
    if (child === undefined) return;
    remove(child, tokens, at + 1, value);
    if (child.isEmpty) node.children?.delete(token);
    if (node.children?.size === 0) node.children = undefined;
  }
}

function match<T>(node: Node<T>, tokens: readonly string[], at: number, visit: (value: T) => void): void {
  const token = tokens[at];
  if (token === undefined) {
    if (node.values !== undefined) for (const value of node.values) visit(value);
    return;
  }
  if (node.rest !== undefined) for (const value of node.rest) visit(value);
  const child = node.children?.get(token);
  if (child !== undefined) match(child, tokens, at + 1, visit);
  if (node.one !== undefined) match(node.one, tokens, at + 1, visit);
}

/** Whether a pattern has wildcards. */
export function isWild(pattern: string): boolean {
  return /[*>]/.test(pattern);
}

/** Says why `pattern` is invalid, or returns undefined. A wildcard must be a whole token, and `>` must be the last. */
export function patternProblem(pattern: string): string | undefined {
  const tokens = pattern.split('.');
  for (const [index, token] of tokens.entries()) {
    const isWhole = token === ONE || (token === REST && index === tokens.length - 1);
    if (!isWhole && isWild(token))
      return 'a wildcard must be a whole dot-separated token, and ">" must be the last token';
  }
  return channelNameProblem(pattern.replace(/[*>]/g, 'x'));
}
