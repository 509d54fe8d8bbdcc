// Finds what an action has done, by comparing a broker with the record of before. In a dry run, that broker is a scratch copy.
import { inSlices } from '../../base/slices.ts';
import { isVisible } from '../../connectors/kit/resources/resource-manager.ts';
import type { Resource, ResourceLink } from '../../connectors/kit/resources/resources.ts';
import { ALIAS } from '../resources/aliases.ts';
import { keyOf } from '../declarations/marks.ts';
import { isInternalSubscription } from '../resources/graph.ts';
import { routingOf, type ResourceView } from '../resources/view.ts';
import { holdingOf, messagesIn, NOTHING, sumOf, type Counts, type Holding } from './holdings.ts';
import { obstacleOf, passesOn, resourceAt, type Recorded, type Surroundings } from './surroundings.ts';

/** A resource that stays, and loses one that it uses. */
export interface Dependent {
  readonly resource: Resource;
  readonly relation: ResourceLink['relation'];
  /** The messages that it has got from a deleted source, and keeps. */
  readonly keeps: number;
}

export interface Effects {
  /** The resources that are gone, the subject first. */
  readonly gone: readonly Resource[];
  readonly destroyed: Counts;
  readonly consumers: number;
  /** The stores of deleted resources that still exist and have messages. */
  readonly left: readonly Holding[];
  /** The stores of a changed subject that have messages. */
  readonly held: readonly Holding[];
  /** The subject's stores that have messages and now keep them less long, with their new retention. */
  readonly shortened: readonly { readonly before: Holding; readonly now: Holding['retention'] }[];
  readonly dependents: readonly Dependent[];
  /** The names of the functions that deleted queues have triggered. */
  readonly triggers: readonly string[];
}

export const NO_EFFECTS: Effects = {
  gone: [],
  destroyed: NOTHING,
  consumers: 0,
  left: [],
  held: [],
  shortened: [],
  dependents: [],
  triggers: [],
};

/** The broker after the action. */
export interface Afterwards {
  readonly view: ResourceView;
  isGone(resource: Resource): boolean;
}

export async function findEffects(
  live: ResourceView,
  subject: Resource,
  surroundings: Surroundings,
  after: Afterwards,
): Promise<Effects> {
  const gone = new Map<string, Recorded>();
  await inSlices(surroundings, ([key, one]) => {
    if (after.isGone(one.resource)) gone.set(key, one);
  });
  const own = surroundings.get(keyOf(subject))?.holdings ?? [];
  const nowOf = (holding: Holding): Holding | undefined => holdingOf(after.view.parts.broker, holding);
  const held = distinct([...own, ...[...gone.values()].flatMap(({ holdings }) => holdings)]);
  // A route's or shovel's worker deletes its copies when it has stopped, and a scratch broker runs no workers.
  const copies = new Set(
    [...gone.values()].flatMap(({ resource, holdings }) => (resource.flow ? holdings : [])),
  );
  const { deleted = [], staying = [] } = Object.groupBy(held, (one) =>
    copies.has(one) || nowOf({ ...one, channel: one.real }) === undefined ? 'deleted' : 'staying',
  );
  const withMessages = staying.filter(({ counts }) => messagesIn(counts) > 0);
  const isDeleted = gone.has(keyOf(subject));
  return {
    gone: [...gone.values()].map(({ resource }) => resource),
    destroyed: { ...sumOf(deleted), offsets: countOffsets(live, surroundings, gone, deleted) },
    consumers: deleted.reduce((sum, { consumers, isInternal }) => sum + (isInternal ? 0 : consumers), 0),
    left: isDeleted ? withMessages : [],
    held: isDeleted ? [] : withMessages,
    shortened: (isDeleted ? [] : withMessages).flatMap((before) => {
      const now = nowOf(before)?.retention ?? before.retention;
      return now.ms < before.retention.ms || now.bytes < before.retention.bytes ? [{ before, now }] : [];
    }),
    dependents: await findDependents(live, after.view, surroundings, gone),
    triggers: [...gone.values()].flatMap(({ resource }) =>
      (routingOf(resource).endpoints ?? []).flatMap(({ relation, name }) =>
        relation === 'trigger' ? name : [],
      ),
    ),
  };
}

/** Two resources may share a store, as a queue and its built-in dead-letter queue do. */
function distinct(holdings: readonly Holding[]): readonly Holding[] {
  return [...new Map(holdings.map((one) => [`${String(one.kind === 'log')} ${one.real}`, one])).values()];
}

/** An offset goes with its reader, and with its log. */
function countOffsets(
  live: ResourceView,
  surroundings: Surroundings,
  gone: Surroundings,
  deleted: readonly Holding[],
): number {
  const logs = new Set(deleted.flatMap(({ kind, channel }) => (kind === 'log' ? channel : [])));
  let count = 0;
  for (const [key, { resource, offsets }] of surroundings)
    if (isVisible(resource, live.client))
      count += offsets.filter(({ log }) => gone.has(key) || logs.has(log)).length;
  return count;
}

async function findDependents(
  live: ResourceView,
  after: ResourceView,
  surroundings: Surroundings,
  gone: Surroundings,
): Promise<readonly Dependent[]> {
  const dependents = new Map<string, Dependent>();
  const add = (resource: Resource | undefined, relation: Dependent['relation'], keeps: number): void => {
    // A route's own subscription is shown as the route, which links to the same source.
    if (resource !== undefined && !isInternalSubscription(resource))
      dependents.getOrInsert(`${relation} ${keyOf(resource)}`, { resource, relation, keeps });
  };
  await inSlices(surroundings, ([key, { resource, links, holdings, hasDeadLetterPath }]) => {
    if (hasDeadLetterPath && obstacleOf(resourceAt(after, resource)) !== undefined)
      add(resource, 'dead-letter', 0);
    for (const link of links) {
      const { relation } = link;
      if (gone.has(key)) {
        if (relation === 'target' && passesOn(live, resource) && !gone.has(keyOf(link)))
          add(resourceAt(live, link), 'source', 0);
      } else if (gone.has(keyOf(link)) && (resource.kind !== ALIAS || relation === 'target'))
        add(resource, relation, relation === 'source' ? messagesIn(sumOf(holdings)) : 0);
    }
  });
  return [...dependents.values()];
}
