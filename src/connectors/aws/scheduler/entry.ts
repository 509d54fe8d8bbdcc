import { RULE_KIND, type RuleRecord } from '../event-model/events/records.ts';
import type { ServiceEntry } from '../shared/lazy-service.ts';
import { SCHEDULER_ERRORS } from '../event-model/scheduler/errors.ts';
import { GROUP_PREFIX, groupArn, groupOfChannel } from '../event-model/scheduler/names.ts';
import { PROGRESS_KIND, SCHEDULE_KIND } from '../event-model/scheduler/records.ts';
import type { Scheduler } from './scheduler.ts';
import type { EventsContext } from '../events/context.ts';

const PATH =
  /^\/(?:schedules|schedule-groups)(?:[/?]|$)|^\/tags\/arn(?::|%3A)[\w-]+(?::|%3A)scheduler(?::|%3A)/i;
const SIGNED_SERVICE = /Credential=(?:[^/]*\/){3}([^/]*)\//;

export const SCHEDULER: ServiceEntry<EventsContext, Scheduler> = {
  api: {
    name: 'scheduler',
    contentType: 'application/json',
    errorTextField: 'Message',
    errors: SCHEDULER_ERRORS,
    // A bucket or a queue may be called `schedules`, so a signature for another service decides against the path.
    matches: (request) =>
      PATH.test(request.url) &&
      (SIGNED_SERVICE.exec(request.header('authorization') ?? '')?.[1] ??
        (/[?&](Action|X-Amz-Credential)=/.test(request.url) ? '' : 'scheduler')) === 'scheduler',
    arnOf: (config, channel) =>
      channel.startsWith(GROUP_PREFIX) ? groupArn(config, groupOfChannel(channel)) : undefined,
  },
  usedWith: [
    { kind: SCHEDULE_KIND },
    { kind: PROGRESS_KIND },
    { kind: RULE_KIND, matters: ({ value }) => (value as RuleRecord).schedule !== undefined },
  ],
  load: async (services) => new (await import('./scheduler.ts')).Scheduler(services),
};
