import type { Binding } from '../model/types.ts';

/** Walking can visit a node once for each word of the key, so longer keys use `matchLongKey`. */
const WALKED_WORDS_MAX = 8;

/** The words of a topic key or pattern. The empty text has none (measured: `*` does not match it, `#` does). */
export function wordsOf(text: string): readonly string[] {
  return text === '' ? [] : text.split('.');
}

/**
 * The words of a binding's pattern. A run of wildcards is reduced to its `*`s and at most one `#`, which matches the same
 * keys, so that `#.#.#` costs no more than `#`.
 */
function patternOf({ routingKey }: Binding): readonly string[] {
  const words: string[] = [];
  for (const word of wordsOf(routingKey)) {
    if (words.at(-1) !== '#' || (word !== '#' && word !== '*')) words.push(word);
    else if (word === '*') words.splice(-1, 0, word);
  }
  return words;
}

/** A node of the trie. The path to it is a prefix of one or more patterns. */
class Node {
  readonly children = new Map<string, Node>();
  readonly bindings = new Set<Binding>();

  get empty(): boolean {
    return this.children.size === 0 && this.bindings.size === 0;
  }
}

/**
 * Indexes the bindings of a topic exchange by the words of their patterns. `*` matches exactly one
 * word, even an empty one, and `#` any number of words. The cost of a lookup depends on the
 * matches, not on the number of bindings.
 */
export class TopicTrie {
  readonly #root = new Node();

  add(binding: Binding): void {
    let node = this.#root;
    for (const word of patternOf(binding)) {
      node = node.children.getOrInsertComputed(word, () => new Node());
    }
    node.bindings.add(binding);
  }

  remove(binding: Binding): void {
    const path: (readonly [Node, string])[] = [];
    let node: Node | undefined = this.#root;
    for (const word of patternOf(binding)) {
      path.push([node, word]);
      node = node.children.get(word);
      if (node === undefined) return;
    }
    node.bindings.delete(binding);
    for (const [parent, word] of path.reverse()) {
      if (parent.children.get(word)?.empty !== true) return;
      parent.children.delete(word);
    }
  }

  /** The bindings whose pattern matches `key`. */
  match(key: string): Iterable<Binding> {
    const words = wordsOf(key);
    if (words.length > WALKED_WORDS_MAX) return matchLongKey(this.#root, words);
    const found = new Set<Binding>();
    // For each `#`, the first word from which all positions have been walked. Each node is visited once per position.
    let triedFrom: Map<Node, number> | undefined;
    const walk = (node: Node, at: number): void => {
      const word = words[at];
      if (word === undefined) {
        for (const binding of node.bindings) found.add(binding);
      } else {
        // In a routing key, `*` and `#` are ordinary words, so they must not select the wildcard
        // nodes by name.
        const child = word === '*' || word === '#' ? undefined : node.children.get(word);
        if (child !== undefined) walk(child, at + 1);
        const star = node.children.get('*');
        if (star !== undefined) walk(star, at + 1);
      }
      const rest = node.children.get('#');
      if (rest === undefined) return;
      // A `#` that ends all of its patterns matches whatever is left.
      if (rest.children.size === 0) {
        if (triedFrom?.has(rest) !== true) for (const binding of rest.bindings) found.add(binding);
        (triedFrom ??= new Map()).set(rest, 0);
        return;
      }
      const end = triedFrom?.get(rest) ?? words.length + 1;
      if (at >= end) return;
      (triedFrom ??= new Map()).set(rest, at);
      for (let from = at; from < end; from++) walk(rest, from);
    };
    walk(this.#root, 0);
    return found;
  }
}

/** Visits each node once, with a bit for each number of words that the path to it can have matched. */
function matchLongKey(root: Node, words: readonly string[]): readonly Binding[] {
  const end = 1n << BigInt(words.length);
  const all = 2n * end - 1n;
  const masks = new Map([['*', end - 1n]]);
  const positionsOf = (word: string): bigint => {
    return masks.getOrInsertComputed(word, () =>
      BigInt(
        `0b${words
          .map((one) => Number(one === word))
          .reverse()
          .join('')}`,
      ),
    );
  };
  const candidates = new Set([...words, '*', '#']);
  const found: Binding[] = [];
  const visit = ({ bindings, children }: Node, reached: bigint): void => {
    if (reached >= end) for (const binding of bindings) found.push(binding);
    for (const word of children.size < candidates.size ? children.keys() : candidates) {
      const child = children.get(word);
      if (child === undefined || !candidates.has(word)) continue;
      // A `#` reaches every position from the lowest on.
      const next = word === '#' ? (reached | -reached) & all : (reached & positionsOf(word)) << 1n;
      if (next !== 0n) visit(child, next);
    }
  };
  visit(root, 1n);
  return found;
}
