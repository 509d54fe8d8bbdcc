import { hash } from 'node:crypto';
import { NO_TAGS } from '../../../../core/message.ts';
import { isTable } from '../../../../input/schemas/read.ts';
import { ruleRunAs } from '../../event-model/events/owners.ts';
import { RULE_KIND, type RuleRecord } from '../../event-model/events/records.ts';
import { handOver } from '../../targets/hand-over.ts';
import type { HandOver } from '../../event-model/target.ts';
import { configFor, namespaceOf } from '../../shared/namespaces.ts';
import { groupChannel, partsOfScheduleKey, scheduleArn } from '../../event-model/scheduler/names.ts';
import { scheduleRunAs } from '../../event-model/scheduler/owners.ts';
import { findGroup, SCHEDULE_KIND, type ScheduleRecord } from '../../event-model/scheduler/records.ts';
import { sendingsOf } from '../../event-model/scheduler/targets.ts';
import { timetableOfRule, timetableOfSchedule } from '../../event-model/timing/timetable.ts';
import type { Occurrence, Source } from './agenda.ts';
import { busChannel, partsOfRuleKey } from '../../event-model/events/names.ts';
import type { EventsContext } from '../../events/context.ts';
import type { QueueContext } from '../../sqs/queues/queue-registry.ts';
import type { AwsContext } from '../../shared/context.ts';

const PLACEHOLDER = /<aws\.scheduler\.([a-z-]+)>/g;

export function ruleSource({ eventBridge, config }: EventsContext): Source {
  return {
    kind: RULE_KIND,
    timetableOf: ({ value }) => timetableOfRule(value as RuleRecord),
    runAsOf: ({ key, value }) => ruleRunAs(config, key, value as RuleRecord),
    isObsolete: () => false,
    queueOf: (key) => busChannel(partsOfRuleKey(key).bus),
    async fire(occurrences) {
      const events = await eventBridge();
      for (const { entry, time, scheduledAt } of occurrences)
        await events.fireScheduledRule(entry.key, time, scheduledAt);
    },
  };
}

export function scheduleSource(services: QueueContext): Source {
  // A time that fires again after the clock has gone back gets a new execution id.
  let salt = '';
  services.clock.onRewind?.(() => (salt = services.ids.uuid()));
  return {
    kind: SCHEDULE_KIND,
    timetableOf: ({ value }) => timetableOfSchedule(value as ScheduleRecord),
    runAsOf: ({ key, value }) => scheduleRunAs(services.config, key, value as ScheduleRecord),
    isObsolete: ({ key, value }, isFinished) =>
      (isFinished && (value as ScheduleRecord).settings.ActionAfterCompletion === 'DELETE') ||
      findGroup(services.broker.registry, partsOfScheduleKey(key).group) === undefined,
    queueOf: (key) => groupChannel(partsOfScheduleKey(key).group),
    async fire(occurrences) {
      const handOvers = occurrences.flatMap((occurrence) => handOversOf(services, occurrence, salt));
      const { events, clock } = services;
      if (events.isObserved)
        for (const { queue: resource, id: messageId, sender: client, payload } of handOvers) {
          const content = () => ({ body: Buffer.from(payload), attributes: NO_TAGS });
          events.report({ event: 'published', at: clock.now(), resource, messageId, client, content });
        }
      await handOver(services, handOvers);
    },
  };
}

function handOversOf(
  services: AwsContext,
  { entry, time, scheduledAt }: Occurrence,
  salt: string,
): readonly HandOver[] {
  const record = entry.value as ScheduleRecord;
  const { group, name } = partsOfScheduleKey(entry.key);
  const config = configFor(services.config, record);
  const namespace = namespaceOf(config, group);
  const arn = scheduleArn(config, entry.key);
  const scheduled = new Date(time).toISOString().replace(/\.\d+/, '');
  // The id follows from the occurrence, so that a repeated hand-over has the same one.
  const execution = hash('md5', `${record.revision} ${time}${salt}`, 'hex').replace(
    /^(.{8})(.{4})(.{4})(.{4})/,
    '$1-$2-$3-$4-',
  );
  const values = new Map([
    ['schedule-arn', arn],
    ['scheduled-time', scheduled],
    ['execution-id', execution],
    ['attempt-number', '1'],
  ]);
  const notification = (): string =>
    JSON.stringify({
      version: '0',
      id: execution,
      'detail-type': 'Scheduled Event',
      source: 'aws.scheduler',
      account: namespace.accountId,
      time: scheduled,
      region: namespace.region,
      resources: [arn],
      detail: '{}',
    });
  return sendingsOf(record.settings.Target, namespace).map(({ target, payload, parameters }, i) => {
    const id = i === 0 ? execution : `${execution}-${i}`;
    const ofEvent = target.EventBridgeParameters !== undefined &&
      parameters === undefined && { Resources: [arn] };
    return {
      queue: groupChannel(group),
      id,
      target,
      payload: payload === undefined ? notification() : filled(payload, values),
      parameters: { ...ofEvent, ...filled(parameters, values) },
      sender: `schedule ${name}`,
      behalf:
        record.owner === undefined ? undefined : { kind: SCHEDULE_KIND, key: entry.key, owner: record.owner },
      deadLetterAttributes: { SCHEDULE_ARN: arn, SCHEDULED_TIME: scheduled, EXECUTION_ID: execution },
      // Without it, a queue gets its messages at once, and so in order across groups. No other node can take over during a jump.
      once: scheduledAt === undefined ? id : undefined,
      scheduledAt,
    };
  });
}

/** A copy in whose texts the placeholders are replaced. */
function filled<T>(value: T, values: ReadonlyMap<string, string>): T {
  if (typeof value === 'string')
    return value.replace(PLACEHOLDER, (written, name: string) => values.get(name) ?? written) as T;
  if (Array.isArray(value)) return value.map((item: unknown) => filled(item, values)) as T;
  if (!isTable(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, filled(item, values)])) as T;
}
