import { kindName } from '../model/model.ts';
import { editResource } from '../world/resources.ts';
import type { World } from '../world/world.ts';

/** Gives a resource the settings that were withheld, and has the logs read again. */
export async function applySettings(world: World, name: string): Promise<void> {
  const self = world.model.get(name);
  const definition = world.model.kind(name).policy?.(self);
  world.readLogs.delete(name);
  if (kindName(name) === 'pubsub-subscription') {
    // An update must leave out the fields that cannot change.
    const { deadLetterPolicy, retryPolicy, messageRetentionDuration } = world.model.kind(name).define!(
      self,
      world.model,
    ) as Record<string, unknown>;
    return world.broker.api('PATCH', `/resources/pubsub-subscription/${name}`, {
      deadLetterPolicy,
      retryPolicy,
      messageRetentionDuration,
    });
  }
  if (definition === undefined) return editResource(world, self);
  await world.broker.manage('PUT', `/policies/%2F/${name}`, {
    pattern: `^${name}$`,
    priority: 1,
    definition,
  });
}
