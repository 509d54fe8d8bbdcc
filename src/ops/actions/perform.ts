// Creates, updates or deletes a resource. A dry run calls the same function with a scratch broker.
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import { BrokerError } from '../../core/errors.ts';
import { deleteQueue } from '../api/queues/delete-queue.ts';
import { Resources } from '../api/resources/resources.ts';
import type { ResourceChange } from '../resources/types.ts';
import type { ResourceView } from '../resources/view.ts';
import { countOf } from './words.ts';

/** Returns the resource as it is afterwards. Undefined if it is deleted. */
export async function perform(
  view: ResourceView,
  senderId: string,
  change: ResourceChange,
): Promise<Resource | undefined> {
  const { manager, client } = view;
  const actor = { client, senderId };
  switch (change.do) {
    case 'create':
      return manager.create(actor, change.kind, change.definition);
    case 'update':
      return manager.update(actor, change.key, change.changes);
    case 'delete': {
      const { key, ifEmpty = false } = change;
      await requireEmptyIfAsked(view, change);
      if (!view.isPlainQueue(key.kind)) await manager.delete(actor, key, ifEmpty);
      else {
        const { channel } = manager.get(client, key);
        await deleteQueue(client, await Resources.open(view.parts, client), {
          channel,
          force: true,
          ifEmpty,
        });
      }
      return undefined;
    }
    case 'delete-queue':
      await deleteQueue(client, await Resources.open(view.parts, client), change);
      return undefined;
  }
}

/** For a subscription or a session, this check is enough: a message that comes after it would also miss one that is deleted. */
export async function requireEmptyIfAsked(view: ResourceView, change: ResourceChange): Promise<void> {
  if (change.do !== 'delete' || change.ifEmpty !== true) return;
  const resource = view.manager.get(view.client, change.key);
  await view.refresh([resource]);
  const { ready = 0, delayed = 0, inFlight = 0 } = view.statsOf(resource);
  const count = ready + delayed + inFlight;
  if (count > 0)
    throw new BrokerError(
      'precondition',
      `Cannot delete '${resource.id}' with ifEmpty, because it holds ${countOf(count, 'message')}`,
    );
}
