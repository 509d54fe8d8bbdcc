// Records what an action on a resource could affect, so that the broker can be compared with it afterwards.
import { inSlices, Slice } from '../../base/slices.ts';
import type { ReaderOffset } from '../../connectors/kit/resources/partitions.ts';
import type { Resource, ResourceLink } from '../../connectors/kit/resources/resources.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { isInternalSubscription } from '../resources/graph.ts';
import type { Kinds } from '../declarations/kinds.ts';
import { keyOf } from '../declarations/marks.ts';
import type { ResourceKey } from '../resources/types.ts';
import { routingOf, type ResourceView } from '../resources/view.ts';
import { IncomingLinks } from './incoming-links.ts';
import { holdingOf, type Holding, type Store } from './holdings.ts';

const INTO = ['target', 'dead-letter', 'alternate'] as const;

/** A resource as it was before the action. */
export interface Recorded {
  readonly resource: Resource;
  readonly links: readonly ResourceLink[];
  readonly holdings: readonly Holding[];
  /** Its dead letters reach a queue through an exchange or a topic, perhaps by way of something that goes. */
  readonly hasDeadLetterPath: boolean;
  /** Of a reader. */
  readonly offsets: readonly ReaderOffset[];
}

/** By `keyOf`. It has the resources that the caller may not see, too. */
export type Surroundings = ReadonlyMap<string, Recorded>;

/**
 * The subject, the resources that may go with it, and those that link to any of these. Which of them really go is decided by the
 * protocol's own operation. Without `followsLinks`, it lacks those that link to the subject.
 */
export async function recordSurroundings(
  view: ResourceView,
  kinds: Kinds,
  subject: Resource,
  { followsLinks }: { readonly followsLinks: boolean },
): Promise<Surroundings> {
  const found = new Map([[keyOf(subject), subject]]);
  const mayGo = new Map(found);
  const incoming = new IncomingLinks(view);
  const add = (resource: Resource | undefined, isPart: boolean): void => {
    if (resource === undefined) return;
    found.getOrInsert(keyOf(resource), resource);
    if (isPart) mayGo.getOrInsert(keyOf(resource), resource);
  };
  const slice = new Slice();
  for (const resource of mayGo.values()) {
    if (slice.isSpent()) await slice.next();
    const { description, operations } = view.manager.collection(resource.kind);
    const nested = routingOf(resource).links.filter(({ kind }) => view.descriptionOf(kind).isNested === true);
    for (const part of [...nested, ...(operations?.mayAlsoDelete?.(resource) ?? [])])
      add(resourceAt(view, part), true);
    if ((!followsLinks && resource === subject) || description.edge !== undefined) continue;
    for (const owner of await incoming.to(resource, ['source', ...INTO])) add(owner, passesOn(view, owner));
  }
  const upstream = followsLinks ? await findUpstream(view, incoming, mayGo.values()) : undefined;
  for (const resource of upstream?.path ?? []) add(resource, false);

  const stores = new Map<Resource, readonly Store[]>();
  await inSlices(found.values(), (resource) => stores.set(resource, storesOf(view, kinds, resource)));
  const { broker } = view.parts;
  await broker.refresh([...new Set([...stores.values()].flat().map(({ channel }) => channel))]);
  const surroundings = new Map<string, Recorded>();
  await inSlices(stores, ([resource, own]) =>
    surroundings.set(keyOf(resource), {
      resource,
      links: routingOf(resource).links,
      holdings: own.flatMap((store) => holdingOf(broker, store) ?? []),
      hasDeadLetterPath: upstream?.senders.has(keyOf(resource)) === true,
      offsets: resource.progress?.().offsets ?? [],
    }),
  );
  return surroundings;
}

/**
 * The keys of the resources whose dead letters reach a queue through the exchanges and topics that feed `resources`. If there are
 * any, `path` has them and all that decides where their dead letters go.
 */
async function findUpstream(
  view: ResourceView,
  incoming: IncomingLinks,
  resources: Iterable<Resource>,
): Promise<{ readonly senders: ReadonlySet<string>; readonly path: readonly Resource[] }> {
  const feeders = new Map<string, Resource>();
  const addSourcesOf = (resource: Resource): void => {
    for (const link of routingOf(resource).links) {
      const source =
        link.relation === 'source' && !feeders.has(keyOf(link)) ? resourceAt(view, link) : undefined;
      if (source !== undefined && source.role !== 'queue') feeders.set(keyOf(source), source);
    }
  };
  await inSlices(resources, addSourcesOf);
  const senders: Resource[] = [];
  for (const feeder of feeders.values()) {
    await inSlices(await incoming.to(feeder, ['dead-letter']), (owner) => {
      if (obstacleOf(owner) === undefined) senders.push(owner);
    });
    for (const owner of await incoming.to(feeder, ['alternate'])) feeders.getOrInsert(keyOf(owner), owner);
    await inSlices(await incoming.to(feeder, ['target']), addSourcesOf);
  }
  const path = [[...senders]];
  for (const feeder of senders.length === 0 ? [] : feeders.values())
    path.push([feeder, ...(await incoming.to(feeder, ['source']))]);
  return { senders: new Set(senders.map(keyOf)), path: path.flat() };
}

/** Why its protocol's router would take its dead letters to no queue. */
export function obstacleOf(resource: Resource | undefined): string | undefined {
  return resource && routingOf(resource).onward?.()?.obstacle;
}

/** Whoever may see it. */
export function resourceAt({ manager }: ResourceView, { kind, id }: ResourceKey): Resource | undefined {
  return manager.collection(kind).get(id);
}

/** Whether it only joins a source to targets, as a binding or a rule does. */
export function passesOn(view: ResourceView, { kind }: ResourceKey): boolean {
  const { edge, subscribesTo } = view.descriptionOf(kind);
  return edge !== undefined || subscribesTo !== undefined;
}

/** A declared kind also knows the channels that a resource does not show, such as the pending deliveries of a webhook. */
function storesOf(view: ResourceView, kinds: Kinds, resource: Resource): readonly Store[] {
  const { role, usesLog, channel, deadLetterQueues = [] } = resource;
  if (view.descriptionOf(resource.kind).isNested === true) return [{ kind: 'dead-letters', channel }];
  const { queues = [], logs = [] } = kinds.present(resource) ?? {};
  const ownQueues = role === 'queue' && !usesLog ? [channel] : [];
  const ownLogs = usesLog ? (resource.partitions?.() ?? [channel]) : [];
  const others = (all: readonly ChannelName[], known: readonly ChannelName[]): readonly ChannelName[] => [
    ...new Set(all).difference(new Set(known)),
  ];
  return [
    ...ownQueues.map((one): Store => ({
      kind: 'queue',
      channel: one,
      isInternal: isInternalSubscription(resource),
    })),
    ...deadLetterQueues.map((one): Store => ({ kind: 'dead-letters', channel: one })),
    ...ownLogs.map((one): Store => ({ kind: 'log', channel: one })),
    ...others(queues, [...ownQueues, ...deadLetterQueues]).map((one): Store => ({
      kind: 'queue',
      channel: one,
      isInternal: true,
    })),
    ...others(logs, ownLogs).map((one): Store => ({ kind: 'log', channel: one, isInternal: true })),
  ];
}
