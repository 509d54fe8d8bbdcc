import type { FieldTable, FieldValue } from '../wire/field-table.ts';
import { conditionsOf, headersMatch, matchMode, valueKey } from './headers-match.ts';
import type { Binding } from '../model/types.ts';

/** The bucket for bindings without conditions, which no header can select. */
const ALWAYS = '';

/**
 * Indexes the bindings of a headers exchange by their conditions. An `all` binding is listed under
 * the one condition with the smallest bucket, and an `any` binding under each condition. Only the
 * bindings found this way are compared in full.
 */
export class HeadersIndex {
  readonly #buckets = new Map<string, Set<Binding>>();

  add(binding: Binding): void {
    for (const key of this.#keysOf(binding))
      this.#buckets.getOrInsertComputed(key, () => new Set()).add(binding);
  }

  #keysOf(binding: Binding): readonly string[] {
    const any = matchMode(binding.arguments).startsWith('any');
    const keys = conditionsOf(binding.arguments).map(([key, wanted]) =>
      wanted.tag === 'V' ? presence(key) : equality(key, wanted),
    );
    if (any) return keys;
    let best = ALWAYS;
    let least = Infinity;
    for (const key of keys) {
      const size = this.#buckets.get(key)?.size ?? 0;
      if (size < least) [best, least] = [key, size];
    }
    return [best];
  }

  remove(binding: Binding): void {
    const keys = conditionsOf(binding.arguments).flatMap(([key, wanted]) => [
      presence(key),
      equality(key, wanted),
    ]);
    for (const key of [ALWAYS, ...keys]) {
      const bucket = this.#buckets.get(key);
      if (bucket?.delete(binding) === true && bucket.size === 0) this.#buckets.delete(key);
    }
  }

  match(headers: FieldTable): Iterable<Binding> {
    const found = new Set<Binding>(this.#buckets.get(ALWAYS));
    // An `any` binding is listed under each of its conditions, but is compared only once.
    let rejected: Set<Binding> | undefined;
    for (const [key, value] of headers) {
      for (const bucket of [this.#buckets.get(presence(key)), this.#buckets.get(equality(key, value))]) {
        if (bucket === undefined) continue;
        for (const binding of bucket) {
          if (found.has(binding) || rejected?.has(binding) === true) continue;
          if (headersMatch(binding.arguments, headers)) found.add(binding);
          else (rejected ??= new Set()).add(binding);
        }
      }
    }
    return found;
  }
}

function presence(key: string): string {
  return `?${key}`;
}

function equality(key: string, field: FieldValue): string {
  return `=${key}\0${valueKey(field)}`;
}
