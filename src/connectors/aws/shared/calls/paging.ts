import { readPage, type Listing } from '../../../kit/resources/listing.ts';

/** One page of a sorted list. */
export interface Page<T> {
  readonly items: readonly T[];
  /** Where the next page begins; undefined on the last one. */
  readonly nextToken: string | undefined;
}

/**
 * Up to `max` items after the one that the token names. A token holds the last key, so it stays valid when the list
 * changes. Returns undefined for an invalid token.
 */
export function pageOf<T>(
  listing: Listing<T>,
  { token = '', max }: { readonly token: string | undefined; readonly max: number },
): Page<T> | undefined {
  const after = Buffer.from(token, 'base64url').toString('utf8');
  if (tokenOf(after) !== token) return undefined;
  const { items, lastKey } = readPage(listing, after, max);
  return { items, nextToken: lastKey === undefined ? undefined : tokenOf(lastKey) };
}

function tokenOf(key: string): string {
  return Buffer.from(key, 'utf8').toString('base64url');
}
