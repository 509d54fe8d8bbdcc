import { setImmediate as nextTurn } from 'node:timers/promises';
import { pauseReason } from '../../../connectors/kit/delivery/run-as-user.ts';
import { isVisible, type ResourceManager } from '../../../connectors/kit/resources/resource-manager.ts';
import type { Resource } from '../../../connectors/kit/resources/resources.ts';
import { groupsOf, nameOf } from '../../../core/access/principal.ts';
import type { Json } from '../responses/json.ts';
import { clientOfOwner } from '../../../core/access/owner.ts';

const RESOURCES_PER_TURN = 500;

type Gate = Parameters<typeof pauseReason>[0];
type Delivery = Json<'UserDeliveries'>['deliveries'][number];

/** What delivers on behalf of this name, or of a member of the group `group:NAME`. The user need not exist. */
export async function findDeliveries(
  manager: ResourceManager,
  gate: Gate,
  user: string,
): Promise<Delivery[]> {
  const found: Delivery[] = [];
  let read = 0;
  for (const kind of manager.kinds) {
    const collection = manager.collection(kind);
    for (const resource of collection.each?.() ?? collection.list('')) {
      const delivery = resource && describeIfOwned(resource, gate, user);
      if (delivery !== undefined) found.push(delivery);
      if (++read % RESOURCES_PER_TURN === 0) await nextTurn();
    }
  }
  return found;
}

function describeIfOwned(resource: Resource, gate: Gate, user: string): Delivery | undefined {
  const runAsUser = resource.runAsUser?.();
  const owner = runAsUser?.owner ?? resource.owner;
  if (owner === undefined) return undefined;
  if (nameOf(owner) !== user && !groupsOf(owner).includes(user)) return undefined;
  // A route or a shovel cannot run for an owner who may not even see it.
  const paused =
    runAsUser === undefined
      ? !isVisible(resource, clientOfOwner(gate, owner))
      : pauseReason(gate, runAsUser) !== undefined;
  return { kind: resource.kind, id: resource.id, paused };
}

/** For the administrator who adds a user of this name. */
export function ownershipWarning(user: string, { kind, id, paused }: Delivery): string {
  return paused
    ? `The name ${user} already owns the ${kind} ${id}, which is paused. Check its destination before you take it over, or delete it.`
    : `The name ${user} already owns the ${kind} ${id}, which delivers with this user's rights. Delete it unless you trust its destination.`;
}
