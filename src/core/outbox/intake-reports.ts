import type { CoreContext } from '../core-context.ts';
import type { StoredMessage } from '../message.ts';
import type { Address, Handling } from '../queue/enqueue/outbox-port.ts';
import { reportPublished, storedEnqueue, type Enqueue } from '../queue/reports/enqueues.ts';
import { placeNamed, resourceNamed } from '../queue/reports/reporting.ts';
import type { ChannelName } from '../channel-name.ts';

/** Describes an outbox message that has reached its partition. One that a client sent is reported as `published` first. */
export function reportReceived(
  core: CoreContext,
  to: ChannelName,
  message: StoredMessage,
  { provenance, reRoutedFrom, toLog }: Handling & Pick<Address, 'toLog'>,
): Enqueue | undefined {
  const place = toLog === true ? core.events.placeNamed(to, 'log') : placeNamed(core, to);
  if (place === undefined) return undefined;
  // Derive the provenance from the source queue if it is missing, because the node that moved the message may have had no
  // observer.
  const from =
    provenance ?? (reRoutedFrom ? { source: resourceNamed(core, reRoutedFrom as ChannelName) } : undefined);
  const enqueue = storedEnqueue(core, message, place, from);
  if (from?.source === undefined) reportPublished(core, enqueue, message.clientId);
  return enqueue;
}
