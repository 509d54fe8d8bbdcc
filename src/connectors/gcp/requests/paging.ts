import { readPage, type Listing } from '../../kit/resources/listing.ts';
import { GCP_LIMITS } from '../config.ts';
import { badArgument } from '../errors.ts';

/** The page of a list call. */
export interface Page<T> {
  readonly items: readonly T[];
  /** Empty on the last page. */
  readonly nextPageToken: string;
}

interface PageRequest {
  readonly pageSize: number;
  readonly pageToken: string;
}

/** A page of a short array that is sorted by `keyOf` in code unit order. */
export function pageOf<T>(all: readonly T[], keyOf: (item: T) => string, request: PageRequest): Page<T> {
  return pageOfListing({ from: () => all, keyOf }, request);
}

/** A token is the last key of the page before, so that creations and deletions in between neither repeat nor hide other items. */
export function pageOfListing<T>(listing: Listing<T>, request: PageRequest): Page<T> {
  const { pageSize, pageToken } = request;
  if (pageSize < 0) throw badArgument('page_size');
  const size = Math.min(pageSize === 0 ? GCP_LIMITS.pageSizeDefault : pageSize, GCP_LIMITS.pageSizeMax);
  const after = pageToken === '' ? '' : readToken(pageToken);
  const { items, lastKey = '' } = readPage(listing, after, size);
  return { items, nextPageToken: Buffer.from(lastKey).toString('base64url') };
}

function readToken(token: string): string {
  const bytes = Buffer.from(token, 'base64url');
  if (bytes.length === 0 || bytes.toString('base64url') !== token) throw badArgument('page_token');
  return bytes.toString();
}
