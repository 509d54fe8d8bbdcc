import { CallError } from '../errors.ts';
import { outgoingEvent } from '../event-mapping.ts';
import { publishEvent } from '../events/publish-event.ts';
import { eventProblem } from '../rules.ts';
import type { NativeService } from '../service.ts';
import type { Event, Result } from '../wire/messages.ts';
import { reportRefused } from '../refused-sends.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { NATIVE_RIGHTS } from '../rights.ts';

/**
 * SendEvent. With Store=true, Sent=true means that the event is on disk. Otherwise it means that
 * the event was passed to the current subscribers, if any. Errors are reported as the call's
 * status.
 */
export async function sendEvent(service: NativeService, event: Event): Promise<Result> {
  const problem = eventProblem(event);
  if (problem !== undefined) {
    service.counters.requests_refused++;
    reportRefused(service, event, problem);
    throw CallError.input(problem);
  }
  if (!event.store) return publishEvent(service, event);
  try {
    requireNeeds(service.client, NATIVE_RIGHTS.SendEvent.each.event, event);
    const [stored] = await service.broker.append([outgoingEvent(event)], { createMissing: true });
    service.counters.events_stored++;
    return { eventId: stored?.id ?? event.eventId, sent: true };
  } catch (caught) {
    reportRefused(service, event, caught);
    throw caught;
  }
}
