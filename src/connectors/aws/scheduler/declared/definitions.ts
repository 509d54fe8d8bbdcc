import { nameOfKey, prefixOfKey } from '../../../kit/access/namespaces.ts';
import type { ClearedFields } from '../../../kit/resources/cleared-fields.ts';
import type { Table } from '../../../../input/schemas/read.ts';
import type { AwsConfig } from '../../config/config.ts';
import { destinationOf } from '../../event-model/target.ts';
import type { Namespace } from '../../config/namespace-schema.ts';
import type { ScheduleSettings, ScheduleTarget } from '../../event-model/scheduler/schedule-input.ts';
import type { ScheduleDefinition, TargetDefinition } from '../../config/scheduler-schema.ts';
import { canonicalState } from '../../../kit/declared/states.ts';
import { configOfKey, namespaceOf } from '../../shared/namespaces.ts';

/** The members of CreateSchedule or UpdateSchedule for a definition. What it leaves out stays as in `current`. */
export function membersOf(
  definition: ScheduleDefinition,
  namespace: Namespace,
  current?: Partial<ScheduleSettings>,
): Table {
  const { expression, target, timezone, start, end, flexibleWindowMinutes: minutes } = definition;
  const { enabled, description, deleteAfterCompletion: deletes } = definition;
  return {
    FlexibleTimeWindow: { Mode: 'OFF' },
    ...current,
    ...(expression !== undefined && { ScheduleExpression: expression }),
    ...(timezone !== undefined && { ScheduleExpressionTimezone: timezone }),
    ...(start !== undefined && { StartDate: Date.parse(start) / 1000 }),
    ...(end !== undefined && { EndDate: Date.parse(end) / 1000 }),
    ...(minutes !== undefined && {
      FlexibleTimeWindow:
        minutes === 0 ? { Mode: 'OFF' } : { Mode: 'FLEXIBLE', MaximumWindowInMinutes: minutes },
    }),
    ...(enabled !== undefined && { State: enabled ? 'ENABLED' : 'DISABLED' }),
    ...(description !== undefined && { Description: description }),
    ...(deletes !== undefined && { ActionAfterCompletion: deletes ? 'DELETE' : 'NONE' }),
    ...(target !== undefined && { Target: targetMembers(target, namespace, current?.Target) }),
  };
}

/** The member of a schedule's settings that each field of a definition sets. */
const MEMBERS: Readonly<Record<string, keyof ScheduleSettings>> = {
  timezone: 'ScheduleExpressionTimezone',
  start: 'StartDate',
  end: 'EndDate',
  flexibleWindowMinutes: 'FlexibleTimeWindow',
  enabled: 'State',
  description: 'Description',
  deleteAfterCompletion: 'ActionAfterCompletion',
  target: 'Target',
};

/** UpdateSchedule returns the members that it does not get to their defaults. */
export function withoutCleared(
  settings: ScheduleSettings,
  cleared: ClearedFields,
): Partial<ScheduleSettings> {
  const members = new Set<string | undefined>(cleared.namesIn().map((field) => MEMBERS[field]));
  return Object.fromEntries(Object.entries(settings).filter(([member]) => !members.has(member)));
}

function defaultRole(accountId: string): string {
  return `arn:aws:iam::${accountId}:role/scheduler`;
}

function targetMembers(
  target: TargetDefinition,
  { region, accountId }: Namespace,
  current?: ScheduleTarget,
): Table {
  const arnOf = (service: string, type: string, name: string | undefined): string | undefined =>
    name === undefined || name.startsWith('arn:')
      ? name
      : `arn:aws:${service}:${region}:${accountId}:${type}${name}`;
  const Arn =
    arnOf('sqs', '', target.queue) ??
    arnOf('sns', '', target.topic) ??
    arnOf('lambda', 'function:', target.function) ??
    arnOf('events', 'event-bus/', target.bus) ??
    target.arn;
  const { input, messageGroupId, source, detailType, retry, deadLetterQueue } = target;
  return {
    // The parameters that a definition has no fields for stay with their target.
    ...(current?.Arn === Arn && current),
    Arn,
    RoleArn: current?.RoleArn ?? defaultRole(accountId),
    Input: input,
    SqsParameters: messageGroupId === undefined ? undefined : { MessageGroupId: messageGroupId },
    EventBridgeParameters:
      (source ?? detailType) === undefined ? undefined : { Source: source, DetailType: detailType },
    RetryPolicy: {
      MaximumRetryAttempts: retry?.maximumRetryAttempts,
      MaximumEventAgeInSeconds: retry?.maximumEventAgeInSeconds,
    },
    DeadLetterConfig: deadLetterQueue === undefined ? undefined : { Arn: arnOf('sqs', '', deadLetterQueue) },
  };
}

/** The fields of a definition for the settings of a schedule in `group`. */
export function definitionOf(config: AwsConfig, group: string, settings: ScheduleSettings): Table {
  const { Target, StartDate, EndDate } = settings;
  const dateOf = (seconds: number | undefined): string | undefined =>
    seconds === undefined ? undefined : new Date(seconds * 1000).toISOString();
  const named = (arn: string): readonly [field: string, name: string] => {
    const { kind, key } = destinationOf(config, arn);
    const isNear = kind === 'function' || prefixOfKey(key) === prefixOfKey(group);
    return isNear && kind !== 'other' && kind !== 'api-destination' ? [kind, nameOfKey(key)] : ['arn', arn];
  };
  const [field, name] = named(Target.Arn);
  const deadLetters = Target.DeadLetterConfig?.Arn;
  const target = {
    [field]: name,
    input: Target.Input,
    messageGroupId: Target.SqsParameters?.MessageGroupId,
    source: Target.EventBridgeParameters?.Source,
    detailType: Target.EventBridgeParameters?.DetailType,
    retry: {
      maximumRetryAttempts: Target.RetryPolicy.MaximumRetryAttempts,
      maximumEventAgeInSeconds: Target.RetryPolicy.MaximumEventAgeInSeconds,
    },
    deadLetterQueue: deadLetters && named(deadLetters)[1],
  };
  return {
    expression: settings.ScheduleExpression,
    timezone: settings.ScheduleExpressionTimezone,
    start: dateOf(StartDate),
    end: dateOf(EndDate),
    flexibleWindowMinutes: settings.FlexibleTimeWindow.MaximumWindowInMinutes,
    enabled: settings.State === 'ENABLED',
    deleteAfterCompletion: settings.ActionAfterCompletion === 'DELETE',
    description: settings.Description,
    target,
  };
}

/** The members of a target that `definitionOf` shows. */
const DECLARABLE: ReadonlySet<string> = new Set([
  'Arn',
  'Input',
  'SqsParameters',
  'EventBridgeParameters',
  'RetryPolicy',
  'DeadLetterConfig',
]);

/** The state of a schedule in `group`: its definition, and the settings that only a client can give it. */
export function scheduleState(config: AwsConfig, group: string, settings: ScheduleSettings): Table {
  const role = defaultRole(namespaceOf(config, group).accountId);
  const others = Object.entries(settings.Target).filter(
    ([member, value]) => !DECLARABLE.has(member) && !(member === 'RoleArn' && value === role),
  );
  return canonicalState({
    ...definitionOf(configOfKey(config, group), group, settings),
    description: settings.Description || undefined,
    KmsKeyArn: settings.KmsKeyArn,
    Target: others.length === 0 ? undefined : Object.fromEntries(others),
  });
}
