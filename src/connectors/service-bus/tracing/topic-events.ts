import { newEvent, type MessageEvent, type MessageEvents } from '../../../core/ports/observer.ts';
import type { Entity } from '../entities/entity.ts';
import type { ServiceBusMessage } from '../messages/message.ts';
import type { Miss } from '../publishing/fan-out.ts';
import type { Sending } from '../publishing/outgoing.ts';
import { contentOf } from './view.ts';

/** The subscriptions that get an event of their own when they do not take a message. One more event counts the rest. */
const MISSES_REPORTED_MAX = 100;

/** Reports a message that a topic copies at once, which the core does not see. Returns the number that links the copies to it. */
export function reportPublished(
  events: MessageEvents,
  topic: Entity,
  message: ServiceBusMessage,
  { clientId, now, provenance }: Sending,
): number {
  const event = newEvent('published', now, topic.channel, message.messageId);
  event.client = clientId;
  event.source = provenance?.source;
  event.publication = events.nextPublication();
  event.content = () => contentOf(message);
  events.emit(event);
  return event.publication;
}

/** Counts the drops among them, even while no events are observed. */
export function reportMisses(
  events: MessageEvents,
  publish: Pick<MessageEvent, 'at' | 'resource' | 'messageId' | 'publication' | 'content'>,
  misses: readonly Miss[],
): void {
  for (const [i, { subscription, event, reason }] of misses.entries()) {
    const target = event === 'dead-lettered' ? subscription.deadLetters : subscription.channel;
    // The list of problems needs the place of an undeliverable copy.
    const isNeeded = events.isObserved ? i < MISSES_REPORTED_MAX : event === 'undeliverable';
    const details = isNeeded ? { ...publish, reason, target } : undefined;
    if (event !== 'filtered' && event !== 'dead-lettered') events.drop(event, () => details);
    else if (event === 'dead-lettered' && events.isObserved)
      events.report({
        ...publish,
        event,
        resource: subscription.channel,
        source: publish.resource,
        reason,
        target,
      });
    else if (details !== undefined) events.report({ ...details, event });
  }
  const more = misses.length - MISSES_REPORTED_MAX;
  if (more > 0)
    events.report({
      ...publish,
      event: 'filtered',
      reason: `${more} more subscriptions did not take the message`,
    });
}
