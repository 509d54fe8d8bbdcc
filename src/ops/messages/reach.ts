import { labelOf, type ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { AdminMessage, PublishRequest, Resource } from '../../connectors/kit/resources/resources.ts';

/** Whether a publish would store the message nowhere. False if the publish would fail, which then reports its own error. */
export async function wouldVanish(
  manager: ResourceManager,
  request: Omit<PublishRequest, 'messages'>,
  message: AdminMessage,
): Promise<boolean> {
  // A log keeps a message whether or not anyone is subscribed.
  if (request.resource.usesLog) return false;
  return reachesNobody(manager, request, message).catch(() => false);
}

/** Whether no queue, subscription or partition would get the message. Rejects if the resource would refuse it. */
export async function reachesNobody(
  manager: ResourceManager,
  request: Omit<PublishRequest, 'messages'>,
  message: AdminMessage,
): Promise<boolean> {
  const destinations = await manager
    .collection(request.resource.kind)
    .preview?.({ ...request, messages: [message] }, message);
  return destinations?.every(({ reason }) => reason !== undefined) === true;
}

/** It names no destination, because the caller may not see them all. */
export const VANISH_CAUSES =
  'no subscription or binding takes it, or it is a duplicate. `polymq send --dry-run` says which.';

export function vanishedWarning(resource: Resource): string {
  return `A message for ${labelOf(resource)} reached no queue: ${VANISH_CAUSES}`;
}
