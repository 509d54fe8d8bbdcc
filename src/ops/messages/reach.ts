import { labelOf, type ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { AdminMessage, PublishRequest, Resource } from '../../connectors/kit/resources/resources.ts';

/** Whether a publish would store the message nowhere. False if the publish would fail, which then reports its own error. */
export async function wouldVanish(
  manager: ResourceManager,
  request: Omit<PublishRequest, 'messages'>,
  message: AdminMessage,
): Promise<boolean> {
  const { preview } = manager.collection(request.resource.kind);
  // A log keeps a message whether or not anyone is subscribed.
  if (preview === undefined || request.resource.usesLog) return false;
  const destinations = await preview({ ...request, messages: [message] }, message).catch(() => undefined);
  return destinations?.every(({ reason }) => reason !== undefined) === true;
}

/** It names no destination, because the caller may not see them all. */
export const VANISH_CAUSES =
  'no subscription or binding takes it, or it is a duplicate. `polymq send --dry-run` says which.';

export function vanishedWarning(resource: Resource): string {
  return `A message for ${labelOf(resource)} reached no queue: ${VANISH_CAUSES}`;
}
