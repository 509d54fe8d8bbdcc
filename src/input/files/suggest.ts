import { distance } from 'fastest-levenshtein';

/** Longer words are not compared: they are no misspelling of a name. */
const WORD_CHARS_MAX = 128;

/** A name without its letter case, width and separators: `account_id`, `AccountId` and `account-id` are the same. */
export function folded(name: string): string {
  return name
    .normalize('NFKC')
    .toLowerCase()
    .replace(/[\s_.-]/g, '');
}

/** The number of typing mistakes between two names. Swapping two neighbouring letters counts as one. */
export function mistakesBetween(typed: string, name: string): number {
  const [a, b] = [folded(typed), folded(name)];
  if (a.length > WORD_CHARS_MAX) return Infinity;
  let first = 0;
  while (first < a.length && a[first] === b[first]) first++;
  if (first + 1 >= a.length) return distance(a, b);
  const swapped = a.slice(0, first) + a.charAt(first + 1) + a.charAt(first) + a.slice(first + 2);
  return Math.min(distance(a, b), 1 + distance(swapped, b));
}

/** The name that `typed` is most likely a misspelling of; undefined when none is close. */
export function closestName(typed: string, names: Iterable<string>): string | undefined {
  const { length } = folded(typed);
  let fewest = length <= 4 ? 2 : length <= 11 ? 3 : 4;
  let closest: string | undefined;
  for (const name of names) {
    const mistakes = mistakesBetween(typed, name);
    if (mistakes < fewest && mistakes < length) [fewest, closest] = [mistakes, name];
  }
  return closest;
}

/** Like `closestName`, but also finds the only name that begins like `typed` or that `typed` begins with. */
export function likelyName(typed: string, names: readonly string[]): string | undefined {
  const start = folded(typed);
  const related = names.filter((name) => {
    const other = folded(name);
    return Math.min(start.length, other.length) >= 3 && (other.startsWith(start) || start.startsWith(other));
  });
  return closestName(typed, names) ?? (related.length === 1 ? related[0] : undefined);
}

/** A sentence to append to a message; empty without a suggestion. */
export function didYouMean(name: string | undefined): string {
  return name === undefined ? '' : `. Did you mean ${name}?`;
}
