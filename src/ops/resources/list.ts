import { containsIgnoringCase } from '../../base/text-search.ts';
import { inSlices } from '../../base/slices.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Json } from '../api/responses/json.ts';
import { nodeIdOf } from './graph.ts';
import { Ranking, type Ranked } from './ranking.ts';
import type { ListQuery } from './types.ts';
import { matches, protocolOf, routingOf, type ResourceStats, type ResourceView } from './view.ts';

/** One page of the resources that match, sorted over all of them. */
export async function listResources(
  view: ResourceView,
  query: ListQuery,
): Promise<Json<'ResourceSearchPage'>> {
  const { search, sort, offset, max } = query;
  const { manager } = view;
  const wanted = wantedKinds(view, query);
  const hasText = containsIgnoringCase(search);
  const direction = query.order === 'asc' ? 1 : -1;
  const ranking = new Ranking(offset + max, direction, sort === 'name' ? direction : 1);
  const counts = Object.fromEntries(manager.kinds.map((kind) => [kind, 0]));
  const totals = { ready: 0, delayed: 0, inFlight: 0 };
  let total = 0;

  const valueOf = (resource: Resource): number => {
    if (sort === 'name') return 0;
    const stats = view.statsOf(resource);
    // The messages behind an alias are counted for its target.
    if (stats.ready !== undefined && view.parts.broker.resolve(resource.channel) === resource.channel)
      for (const state of ['ready', 'delayed', 'inFlight'] as const) totals[state] += stats[state] ?? 0;
    // Resources that have no such figure come last in both directions.
    return figureOf(stats, sort) ?? direction * Number.MAX_SAFE_INTEGER;
  };
  for await (const batch of view.batches(countedKinds(view, query))) {
    const found = batch.filter((resource) => matches(resource, hasText));
    for (const { kind } of found) counts[kind] = (counts[kind] ?? 0) + 1;
    const listed = found.filter(({ kind, role }) => wanted.has(kind) && query.role?.includes(role) !== false);
    total += listed.length;
    if (sort !== 'name') await view.refresh(listed);
    ranking.add(
      listed.map((one): Ranked => ({
        kind: one.kind,
        id: one.id,
        name: one.name.toLowerCase(),
        value: valueOf(one),
      })),
    );
  }

  const page: Resource[] = [];
  await inSlices(ranking.items.slice(offset), ({ kind, id }) => {
    const resource = manager.collection(kind).get(id);
    if (resource !== undefined) page.push(resource);
  });
  const subscriptions = await countSubscriptions(view, page);
  if (sort === 'name') await view.refresh(page);
  const resources: Json<'ResourceSummary'>[] = [];
  await inSlices(page, (one) =>
    resources.push({
      ...view.summaryOf(one),
      subscriptions: one.subscriptionCount?.() ?? subscriptions.get(nodeIdOf(one)),
    }),
  );
  return { resources, total, counts, totals: sort === 'name' ? undefined : totals };
}

function figureOf(stats: ResourceStats, sort: Exclude<ListQuery['sort'], 'name'>): number | undefined {
  if (sort === 'backlog') return stats.ready ?? stats.lag ?? stats.backlog;
  return stats[sort === 'age' ? 'oldestAgeMs' : sort];
}

function countedKinds(view: ResourceView, { nested, kind }: ListQuery): readonly string[] {
  return view.manager.kinds.filter(
    (one) => nested !== 'false' || view.descriptionOf(one).isNested !== true || kind?.join() === one,
  );
}

/** The number of subscriptions or bindings of the topics and exchanges among the resources, by node id. */
async function countSubscriptions(
  view: ResourceView,
  resources: readonly Resource[],
): Promise<ReadonlyMap<string, number>> {
  const kinds = [...new Set(resources.map(({ kind }) => kind))].filter(
    (kind) => view.subscriberKindsOf(kind).length > 0,
  );
  const counts = new Map(
    resources.filter(({ kind }) => kinds.includes(kind)).map((one) => [nodeIdOf(one), 0]),
  );
  for await (const batch of view.batches(kinds.flatMap((kind) => view.subscriberKindsOf(kind)))) {
    for (const link of batch.flatMap((one) => routingOf(one).links)) {
      const count = link.relation === 'source' ? counts.get(nodeIdOf(link)) : undefined;
      if (count !== undefined) counts.set(nodeIdOf(link), count + 1);
    }
  }
  return counts;
}

function wantedKinds({ manager }: ResourceView, { kind, protocol }: ListQuery): ReadonlySet<string> {
  const protocols = [...new Set(manager.kinds.map(protocolOf))];
  const unknown = protocol?.find((one) => !protocols.includes(one));
  if (unknown !== undefined)
    throw new BrokerError(
      'invalid-argument',
      `There is no protocol '${unknown}'. The protocols are: ${protocols.join(', ')}.`,
    );
  const kinds = kind?.map((one) => manager.collection(one).kind) ?? manager.kinds;
  return new Set(kinds.filter((one) => protocol?.includes(protocolOf(one)) !== false));
}
