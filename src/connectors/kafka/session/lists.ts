import { Slice } from '../../../base/slices.ts';
import { BrokerError } from '../../../core/errors.ts';

/** The items of a request that are worked on at once. */
const ITEMS_AT_ONCE = 100;

/** Like `Promise.all` over `map`, for a list that a client has sent. Other connections are served between its slices. */
export async function mapInSlices<Item, Result>(
  items: readonly Item[],
  resultOf: (item: Item) => Result | Promise<Result>,
  atOnce = ITEMS_AT_ONCE,
): Promise<Result[]> {
  const slice = new Slice();
  const results: Result[] = [];
  for (let start = 0; start < items.length; start += atOnce) {
    if (start > 0) await slice.next();
    results.push(
      ...(await Promise.all(items.slice(start, start + atOnce).map(async (item) => resultOf(item)))),
    );
  }
  return results;
}

/** The same for the partitions of a request's topics. The results are in one list for each topic. */
export async function mapPartitions<Topic extends { readonly partitions: readonly unknown[] }, Result>(
  topics: readonly Topic[],
  resultOf: (topic: Topic, partition: Topic['partitions'][number]) => Result | Promise<Result>,
): Promise<Result[][]> {
  const all = topics.flatMap((topic) => topic.partitions.map((partition) => ({ topic, partition })));
  const results = await mapInSlices(all, ({ topic, partition }) => resultOf(topic, partition));
  let end = 0;
  return topics.map(({ partitions }) => results.slice(end, (end += partitions.length)));
}

/** Runs costly steps of one request one after another, and serves other connections between them. None begins after `signal` has fired. */
export function oneAtATime(signal: AbortSignal): <Result>(step: () => Promise<Result>) => Promise<Result> {
  const slice = new Slice();
  let last: Promise<unknown> = Promise.resolve();
  return (step) => {
    const result = last.then(() => {
      if (signal.aborted) throw new BrokerError('unavailable', 'The connection is closing');
      return step();
    });
    last = result.catch(() => undefined).then(() => slice.next());
    return result;
  };
}

/** One item for each key, so that repeating an item cannot multiply the size of the response. */
export function distinct<Item>(items: readonly Item[], keyOf: (item: Item) => string): Item[] {
  return [...new Map(items.map((item) => [keyOf(item), item])).values()];
}

/** The keys that occur more than once. */
export function repeatedKeys<Item>(items: readonly Item[], keyOf: (item: Item) => string): Set<string> {
  const [seen, repeated] = [new Set<string>(), new Set<string>()];
  for (const key of items.map(keyOf)) (seen.has(key) ? repeated : seen).add(key);
  return repeated;
}
