import { plainContentOf, type MessageContent } from '../../../core/ports/observer.ts';
import { newEvent } from '../live-mapping.ts';
import type { NativeService } from '../service.ts';
import type { Event, Result } from '../wire/messages.ts';
import { reportRefused } from '../refused-sends.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { NATIVE_RIGHTS } from '../rights.ts';

/** Publishes a validated live event. Throws `InjectedFault`. */
export function publishEvent(service: NativeService, event: Event): Result {
  if (event.eventId === '') event.eventId = service.ids.uuid();
  const { broker, faults } = service;
  const live = newEvent(event);
  try {
    requireNeeds(service.client, NATIVE_RIGHTS.SendEvent.each.event, event);
    if (faults?.isActive === true) {
      const content = (): MessageContent => plainContentOf(live);
      const subject = {
        resource: live.channel,
        messageId: live.id,
        resourceKind: 'events',
        content,
      } as const;
      faults.calls.runSync({ operation: 'send', subjects: [subject] }, () => broker.live.publish(live));
    } else broker.live.publish(live);
  } catch (caught) {
    reportRefused(service, event, caught);
    throw caught;
  }
  service.counters.live_events_published++;
  return { eventId: event.eventId, sent: true };
}
