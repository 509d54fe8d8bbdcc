import { printableKey } from '../../input/files/conform.ts';
import type { Path } from '../../input/files/problem.ts';
import { closestName, didYouMean, folded, likelyName } from '../../input/files/suggest.ts';
import type { Setting } from './setting.ts';

/** Suggestions in one message. */
const SUGGESTIONS_MAX = 3;

/** The keys that a configuration file may have, with dots between their parts. */
export class SettingKeys {
  readonly #settings: readonly Setting[];
  readonly #keys: ReadonlySet<string>;
  readonly #groups: ReadonlySet<string>;

  constructor(settings: readonly Setting[]) {
    this.#settings = settings;
    this.#keys = new Set(settings.flatMap(({ key, otherKeys }) => [key, ...otherKeys]));
    this.#groups = new Set([...this.#keys].flatMap(groupsOf));
  }

  isSetting(key: string): boolean {
    return this.#keys.has(key);
  }

  isGroup(key: string): boolean {
    return this.#groups.has(key);
  }

  /** The names directly inside a group; `''` is the top level. */
  namesIn(group: string): readonly string[] {
    const prefix = group === '' ? '' : `${group}.`;
    const inside = [...this.#keys].filter((key) => key.startsWith(prefix));
    return [...new Set(inside.map((key) => key.slice(prefix.length).replace(/\..*/, '')))];
  }

  /** The key that the unknown `name` inside `group` was probably meant to be: misspelt, or in the wrong place. */
  meantBy(group: string, name: string): string | undefined {
    const full = (inner: string): string => (group === '' ? inner : `${group}.${inner}`);
    const key = full(name);
    const all = [...this.#keys, ...this.#groups];
    const exact =
      this.#settings.find(
        ({ mistakenKeys, environment }) => mistakenKeys.includes(key) || environment === name,
      )?.key ?? all.find((other) => folded(other) === folded(key));
    if (exact !== undefined) return exact;
    const misspelt = closestName(name, this.namesIn(group));
    if (misspelt !== undefined) return full(misspelt);
    const elsewhere = all.filter(
      (other) => other.toLowerCase().endsWith(`.${name}`.toLowerCase()) || other === name,
    );
    if (elsewhere.length > 0 && elsewhere.length <= SUGGESTIONS_MAX) return elsewhere.join(' or ');
    const similar = likelyName(name, this.namesIn(group));
    const byProduct = this.#settings.find(({ products }) => products.includes(folded(name)));
    if (byProduct !== undefined) return byProduct.path.slice(0, -1).join('.');
    // A dotted or a variable-style key is compared as a whole.
    return (/[._]/.test(name) ? closestName(key, all) : undefined) ?? (similar && full(similar));
  }
}

/** The message for a key that is neither a setting nor a group of them. */
export function unknownKey(above: Path, name: string, value: unknown, keys: SettingKeys): string {
  const group = above.join('.');
  const meant = keys.meantBy(group, printableKey(name).replace(/[:= ]…$/, ''));
  // In `{ password: abc,def }` and `{ password:abc }`, the unknown key is part of a secret.
  if (value === null && (meant === undefined || printableKey(name) !== name))
    return `${group === '' ? 'the file' : group} has an unknown key without a value. Put a space after each colon, and put values that contain a comma in quotes`;
  const known = `. ${group === '' ? 'The top-level keys' : `The keys of ${group}`} are ${keys.namesIn(group).join(', ')}`;
  return `${[...above, printableKey(name)].join('.')} is not a setting${meant === undefined ? known : didYouMean(meant)}`;
}

function groupsOf(key: string): string[] {
  const path = key.split('.');
  return path.slice(0, -1).map((_, index) => path.slice(0, index + 1).join('.'));
}
