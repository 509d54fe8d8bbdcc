import type { RegistryEntry } from '../../../core/registry/types.ts';
import type { Listing } from '../../kit/resources/listing.ts';
import { invalidSnsParameter } from '../shared/errors.ts';
import { optionalText, type Input } from '../shared/calls/input.ts';
import { pageOf, type Page } from '../shared/calls/paging.ts';
import type { AwsContext } from '../shared/context.ts';

const PAGE_ITEMS = 100;

/** Returns the page that an SNS list request asks for. Throws InvalidParameter. */
export function snsPage<T>(listing: Listing<T>, input: Input): Page<T> {
  const page = pageOf(listing, { token: optionalText(input, 'NextToken'), max: PAGE_ITEMS });
  if (page === undefined) throw invalidSnsParameter('NextToken');
  // SNS's tokens are whole groups of base64. `A` pads the key with zero bytes, which keep its place and which every release accepts.
  return { ...page, nextToken: page.nextToken?.padEnd(Math.ceil(page.nextToken.length / 4) * 4, 'A') };
}

/** A page of the registry entries of a kind whose keys start with `prefix`. Throws InvalidParameter. */
export function registryPage<T>(
  { broker }: AwsContext,
  kind: string,
  prefix: string,
  input: Input,
): Page<RegistryEntry<T>> {
  return snsPage(
    { from: (key) => broker.registry.scan<T>(kind, key, prefix), keyOf: ({ key }) => key },
    input,
  );
}
