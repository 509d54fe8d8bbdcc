import type { Listing } from '../../kit/listing.js';
import { invalidSnsParameter } from '../errors.js';
import { optionalText } from '../input.js';
import type { Input } from '../input.js';
import { pageOf } from '../paging.js';
import type { Page } from '../paging.js';

const PAGE_ITEMS = 100;

/** Returns the page that an SNS list request asks for. Throws InvalidParameter. */
export function snsPage<T>(listing: Listing<T>, input: Input): Page<T> {
  const page = pageOf(listing, { token: optionalText(input, 'NextToken'), max: PAGE_ITEMS });
  if (page === undefined) throw invalidSnsParameter('NextToken');
  return page;
}
