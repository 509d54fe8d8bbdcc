import { newEvent } from '../live-mapping.js';
import type { NativeService } from '../service.js';
import type { Event, Result } from '../wire/messages.js';

/** Hands a checked live event out. */
export function publishEvent(service: NativeService, event: Event): Result {
  if (event.eventId === '') event.eventId = service.ids.uuid();
  service.broker.live.publish(newEvent(event));
  service.counters.live_events_published++;
  return { eventId: event.eventId, sent: true };
}
