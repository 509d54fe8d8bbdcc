import type { ChannelName } from '../../../core/channel-name.ts';
import { retryOnConflict } from '../../../core/registry/conflicts.ts';
import type { RegistryEntry } from '../../../core/registry/types.ts';
import type { Listing } from '../../kit/resources/listing.ts';
import { isOwnKey, keyOf } from '../shared/namespaces.ts';
import type { Call, OperationAccess, ServiceOperation } from '../shared/calls/operation.ts';
import { pageOf, type Page } from '../shared/calls/paging.ts';
import { checked } from './constraints.ts';
import { LimitMax100Shape, NextTokenShape } from '../models/gen/events.ts';
import { invalid } from '../shared/events-errors.ts';
import type { AwsContext } from '../shared/context.ts';

const PAGE_MAX = 100;

/** An operation that reads the registry and changes it with a compare-and-set. It runs again after a concurrent change. */
export function changing<C extends AwsContext = AwsContext>(
  name: string,
  access: OperationAccess,
  run: (call: Call<C>) => Promise<unknown>,
): ServiceOperation<C> {
  return { name, access, run: (call) => retryOnConflict(call.services.broker, () => run(call)) };
}

export function sees({ client }: Call, channel: ChannelName): boolean {
  return client.sees('queue', channel);
}

/** The page that `Limit` and `NextToken` ask for. */
export function requestedPage<T>({ input }: Call, listing: Listing<T>): Page<T> {
  const page = pageOf(
    listing,
    checked(input, (the) => ({
      max: the.integer('Limit', LimitMax100Shape) ?? PAGE_MAX,
      token: the.optional('NextToken', NextTokenShape),
    })),
  );
  if (page === undefined) throw invalid('The NextToken is not valid.');
  return page;
}

export function namePrefixOf({ input }: Call): string {
  return checked(input, (the) => the.optional('NamePrefix', { max: 256 })) ?? '';
}

/** A page of the entries of one kind in the caller's namespace, whose names begin with `NamePrefix`. */
export function ownEntries<T>(
  call: Call,
  kind: string,
  includes: (entry: RegistryEntry<T>) => boolean,
): Page<RegistryEntry<T>> {
  const { broker, config } = call.services;
  const prefix = keyOf(config, namePrefixOf(call));
  return requestedPage<RegistryEntry<T>>(call, {
    from: (key) => broker.registry.scan<T>(kind, key, prefix),
    keyOf: ({ key }) => key,
    includes: (entry) => isOwnKey(config, entry.key) && includes(entry),
  });
}
