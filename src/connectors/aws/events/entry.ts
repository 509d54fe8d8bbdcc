import type { ServiceEntry, RunningService } from '../shared/lazy-service.ts';
import { EVENTS_ERROR_OF_KIND } from '../shared/events-errors.ts';
import type { EventBridge } from './event-bridge.ts';
import { BUS_PREFIX, busArn, TARGET_PREFIX } from '../event-model/events/names.ts';
import { BUS_KIND } from '../event-model/events/records.ts';
import type { EventsContext } from './context.ts';

export const EVENTBRIDGE: ServiceEntry<EventsContext, EventBridge & RunningService<EventsContext>> = {
  api: {
    name: 'events',
    contentType: 'application/x-amz-json-1.1',
    errorTextField: 'message',
    errors: EVENTS_ERROR_OF_KIND,
    matches: (request) =>
      request.method === 'POST' && request.header('x-amz-target')?.startsWith(TARGET_PREFIX) === true,
    arnOf: (config, channel) =>
      channel.startsWith(BUS_PREFIX) ? busArn(config, channel.slice(BUS_PREFIX.length)) : undefined,
  },
  usedWith: [{ kind: BUS_KIND }],
  load: async (services) => (await import('./requests.ts')).createEventBridge(services),
};
