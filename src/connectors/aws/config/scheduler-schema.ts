import * as v from 'valibot';
import { writtenAs, writtenWith } from '../../../input/files/form.ts';
import { declarationsSetting } from '../../../input/schemas/settings.ts';
import { filledText, structure, jsonAsText, tableOf, whole } from '../../../input/schemas/shapes.ts';
import { accountIdText, regionText } from './namespace-schema.ts';

const DESTINATION_FIELDS = ['queue', 'topic', 'function', 'bus', 'arn'] as const;

const input = writtenAs(jsonAsText('must be text or a map'), 'any');

const date = v.pipe(
  v.string(),
  v.check(
    (text) => /^\d{4}-\d\d-\d\d(T.+(Z|[+-]\d\d:?\d\d))?$/.test(text) && !Number.isNaN(Date.parse(text)),
    'must be a date such as 2027-01-31, or a time with its offset, such as 2027-01-31T09:00:00Z',
  ),
);

/** A queue, topic, function or bus is given by its name in the schedule's namespace, and anything else by `arn`. */
const target = v.pipe(
  writtenWith(
    structure({
      queue: v.optional(filledText),
      topic: v.optional(filledText),
      function: v.optional(filledText),
      bus: v.optional(filledText),
      arn: v.optional(filledText),
      input: v.optional(input),
      messageGroupId: v.optional(filledText),
      /** Of the events that a bus gets. */
      source: v.optional(filledText),
      detailType: v.optional(filledText),
      retry: v.optional(
        structure({
          maximumRetryAttempts: v.optional(whole(0, 185)),
          maximumEventAgeInSeconds: v.optional(whole(60, 86_400)),
        }),
      ),
      /** The name or ARN of an SQS queue. */
      deadLetterQueue: v.optional(filledText),
    }),
    { fromName: (name) => (name.startsWith('arn:') ? { arn: name } : { queue: name }) },
  ),
  v.check(
    (given) => DESTINATION_FIELDS.filter((field) => given[field] !== undefined).length === 1,
    `needs exactly one of ${DESTINATION_FIELDS.join(', ')}`,
  ),
);

const names = { name: filledText, region: v.optional(regionText), accountId: v.optional(accountIdText) };

const options = {
  group: v.optional(filledText),
  timezone: v.optional(filledText),
  start: v.optional(date),
  end: v.optional(date),
  /** 0 turns the window off. */
  flexibleWindowMinutes: v.optional(whole(0, 1_440)),
  enabled: v.optional(v.boolean()),
  description: v.optional(v.string()),
};

export const groupDefinition = structure({ ...names, tags: v.optional(tableOf(v.string())) });

/** An update may leave out the expression and the target. */
export const scheduleDefinition = structure({
  ...names,
  expression: v.optional(filledText),
  target: v.optional(target),
  ...options,
  deleteAfterCompletion: v.optional(v.boolean()),
});

/** It cannot be deleted after completion, because the next start would create and fire it again. */
export const declaredSchedule = structure({ ...names, expression: filledText, target, ...options });

export type GroupDefinition = v.InferOutput<typeof groupDefinition>;
export type ScheduleDefinition = v.InferOutput<typeof scheduleDefinition>;
export type TargetDefinition = v.InferOutput<typeof target>;

export const declaredScheduleGroups = declarationsSetting(
  groupDefinition,
  'The declared schedule groups. Each is a name, or has `name` and `tags`. The groups that ' +
    'the declared schedules name need not be listed.',
);

export const declaredSchedules = declarationsSetting(
  declaredSchedule,
  'The declared EventBridge Scheduler schedules. Each has `name`, `expression` and `target`, and may have ' +
    '`group`, `timezone`, `start`, `end`, `flexibleWindowMinutes`, `enabled` and `description`. With namespaces, it may have ' +
    '`region` and `accountId`.',
);
