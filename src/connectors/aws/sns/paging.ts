import type { RegistryEntry } from '../../../core/registry/types.js';
import type { Listing } from '../../kit/resources/listing.js';
import { invalidSnsParameter } from '../errors.js';
import { optionalText } from '../requests/input.js';
import type { Input } from '../requests/input.js';
import type { AwsServices } from '../operation.js';
import { pageOf } from '../requests/paging.js';
import type { Page } from '../requests/paging.js';

const PAGE_ITEMS = 100;

/** Returns the page that an SNS list request asks for. Throws InvalidParameter. */
export function snsPage<T>(listing: Listing<T>, input: Input): Page<T> {
  const page = pageOf(listing, { token: optionalText(input, 'NextToken'), max: PAGE_ITEMS });
  if (page === undefined) throw invalidSnsParameter('NextToken');
  return page;
}

/** A page of the registry entries of a kind whose keys start with `prefix`. Throws InvalidParameter. */
export function registryPage<T>(
  { broker }: AwsServices,
  kind: string,
  prefix: string,
  input: Input,
): Page<RegistryEntry<T>> {
  return snsPage(
    { from: (key) => broker.registry.scan<T>(kind, key, prefix), keyOf: ({ key }) => key },
    input,
  );
}
