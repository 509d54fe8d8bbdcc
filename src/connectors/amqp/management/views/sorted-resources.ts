import type { Exchange, Queue } from '../../model/types.ts';
import type { Vhost } from '../../topology/vhost.ts';

/** Sorts by the UTF-8 bytes of the names, as RabbitMQ does. */
export function sortedByName<T extends { readonly name: string }>(items: Iterable<T>): readonly T[] {
  return [...items]
    .map((item) => ({ item, bytes: Buffer.from(item.name) }))
    .sort((a, b) => Buffer.compare(a.bytes, b.bytes))
    .map(({ item }) => item);
}

/** Keeps the sorted resources of each virtual host until it changes, so that reading a list page by page sorts it once. */
function sortedOnce<T extends { readonly name: string }>(
  resourcesOf: (vhost: Vhost) => Iterable<T>,
): (vhost: Vhost) => readonly T[] {
  const cache = new WeakMap<Vhost, { readonly version: number; readonly sorted: readonly T[] }>();
  return (vhost) => {
    const cached = cache.get(vhost);
    if (cached?.version === vhost.version) return cached.sorted;
    const sorted = sortedByName(resourcesOf(vhost));
    cache.set(vhost, { version: vhost.version, sorted });
    return sorted;
  };
}

export const sortedQueues = sortedOnce<Queue>((vhost) => vhost.queues.values());
export const sortedExchanges = sortedOnce<Exchange>((vhost) => vhost.exchanges.values());
