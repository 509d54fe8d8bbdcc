// A scratch broker has the stored definitions. This adds what a change touches of the rest, such as transient AMQP queues.
import { Slice } from '../../base/slices.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import { BROKER_ITSELF } from '../../core/access/own-authority.ts';
import { isTable } from '../../input/schemas/read.ts';
import { keyOf } from '../declarations/marks.ts';
import type { ResourceChange } from '../resources/types.ts';
import { routingOf, type ResourceView } from '../resources/view.ts';
import { resourceAt, type Surroundings } from './surroundings.ts';

const COPIER = { client: BROKER_ITSELF, senderId: 'dry run' };

/** Returns the resources of `surroundings` that cannot be copied, because only a client can create them. */
export async function completeCopy(
  { live, scratch }: { readonly live: ResourceView; readonly scratch: ResourceView },
  change: ResourceChange,
  surroundings: Surroundings,
): Promise<ReadonlySet<Resource>> {
  const slice = new Slice();
  const tried = new Set<string>();
  const copy = async (resource: Resource | undefined): Promise<void> => {
    if (slice.isSpent()) await slice.next();
    if (resource === undefined || tried.has(keyOf(resource))) return;
    tried.add(keyOf(resource));
    if (resourceAt(scratch, resource) !== undefined) return;
    if (live.descriptionOf(resource.kind).edge !== undefined)
      for (const link of routingOf(resource).links) await copy(resourceAt(live, link));
    const { definition } = resource.describe();
    await scratch.manager
      .create(COPIER, resource.kind, JSON.parse(JSON.stringify(definition)))
      .catch(() => undefined);
  };
  for (const resource of namedIn(live, change)) await copy(resource);
  const lacking = new Set<Resource>();
  for (const { resource } of surroundings.values()) {
    await copy(resource);
    if (resourceAt(scratch, resource) === undefined) lacking.add(resource);
  }
  return lacking;
}

/** The resources that a new definition may refer to by their names. */
function namedIn({ manager }: ResourceView, change: ResourceChange): readonly Resource[] {
  if (change.do !== 'create' || !isTable(change.definition)) return [];
  const names = Object.values(change.definition).filter((value) => typeof value === 'string');
  return manager
    .collection(change.kind)
    .description.linksTo.flatMap((kind) =>
      names.flatMap((name) => [...(manager.collection(kind).named?.(name) ?? [])]),
    );
}
