import * as v from 'valibot';
import { BrokerError } from '../../../core/errors.ts';
import type { RegistryEntry } from '../../../core/registry/types.ts';
import { nameOfKey } from '../../kit/access/namespaces.ts';
import type { Listing } from '../../kit/resources/listing.ts';
import { whole } from '../../../input/schemas/shapes.ts';
import type { AwsConfig } from '../config/config.ts';
import { requireDeliverable } from '../event-model/deliverable.ts';
import { destinationOf } from '../event-model/target.ts';
import { keyOf } from '../shared/namespaces.ts';
import type { Call } from '../shared/calls/operation.ts';
import { pageOf, type Page } from '../shared/calls/paging.ts';
import { invalid } from '../event-model/scheduler/errors.ts';
import { groupArn, partsOfScheduleKey, scheduleArn, scheduleKey } from '../event-model/scheduler/names.ts';
import { scheduleTargets } from '../event-model/scheduler/owners.ts';
import {
  findGroup,
  SCHEDULE_KIND,
  type GroupRecord,
  type ScheduleRecord,
} from '../event-model/scheduler/records.ts';
import {
  readInput,
  readSettings,
  scheduleNames,
  type ScheduleSettings,
  type ScheduleTarget,
} from '../event-model/scheduler/schedule-input.ts';
import { SCHEDULER_POINTS } from '../event-model/scheduler/strict-points.ts';
import { realTime } from '../../../base/clock.ts';
import { tryParseJson, tryParseObject } from '../../../base/json.ts';
import { escapedPlaceholders, isFromAwsClient } from '../shared/lenience.ts';
import { FIFO_SUFFIX } from '../shared/names.ts';
import { START_GRACE_MS, timetableOfSchedule } from '../event-model/timing/timetable.ts';

const PAGE_MAX = 100;
const TAGS_MAX = 50;

const ROLE_ARN = /^arn:aws[a-z-]*:iam::\d{12}:role\/[\w+=,.@/-]+$/;
const JSON_SERVICES: readonly string[] = ['lambda', 'states', 'events'];
/** Services that are known to have no templated target. */
const UNIVERSAL_ONLY_SERVICES: readonly string[] = ['s3', 'dynamodb'];

type Problem = readonly [point: keyof typeof SCHEDULER_POINTS, text: string];

const paging = v.object({
  NextToken: v.optional(v.string()),
  MaxResults: v.optional(v.pipe(v.unknown(), v.transform(Number), whole(1, PAGE_MAX)), PAGE_MAX),
});

const tagList = v.array(
  v.object({
    Key: v.pipe(v.string(), v.nonEmpty(), v.maxLength(128)),
    Value: v.pipe(v.string(), v.maxLength(256)),
  }),
);

/** Throws unless the group exists. */
export function requireGroup({ services }: Call, key: string): RegistryEntry<GroupRecord> {
  const group = findGroup(services.broker.registry, key);
  if (group === undefined)
    throw new BrokerError('not-found', `Schedule group ${nameOfKey(key)} does not exist.`);
  return group;
}

/** The key of the group that the tag operations' `ResourceArn` names. Schedules have no tags. */
export function taggedGroup(call: Call): string {
  const arn = String(call.input['ResourceArn']);
  const [, region, accountId, name] =
    /^arn:[^:]+:scheduler:([^:]*):([^:]*):schedule-group\/([\w.-]{1,64})$/.exec(arn) ?? [];
  if (name === undefined)
    throw invalid('The ResourceArn must be that of a schedule group, because only groups have tags.');
  return keyOf(call.services.config, name, { region, accountId });
}

/** The keys of the schedule that a request names, and of its group. */
export function namedSchedule({ services, input }: Call): { readonly key: string; readonly group: string } {
  const { Name, GroupName } = readInput(scheduleNames, input);
  const group = keyOf(services.config, GroupName);
  return { key: scheduleKey(group, Name), group };
}

/** Like `namedSchedule`, but the group must exist. */
export function locateSchedule(call: Call): ReturnType<typeof namedSchedule> {
  const named = namedSchedule(call);
  requireGroup(call, named.group);
  return named;
}

export function requireSchedule(call: Call): RegistryEntry<ScheduleRecord> {
  const entry = call.services.broker.registry.get<ScheduleRecord>(SCHEDULE_KIND, locateSchedule(call).key);
  if (entry === undefined)
    throw new BrokerError('not-found', `Schedule ${String(call.input['Name'])} does not exist.`);
  return entry;
}

/** The settings of a request. */
export function checkedSettings(call: Call, key: string): ScheduleSettings {
  const { input, services } = call;
  const settings = readSettings(input);
  checkScheduleStrictly(call, key, settings);
  // An update repeats the target, and it must be possible to disable a schedule whose target would now be refused.
  const stored = services.broker.registry.get<ScheduleRecord>(SCHEDULE_KIND, key)?.value.settings;
  if (settings.State !== 'DISABLED' || stored?.Target.Arn !== settings.Target.Arn)
    requireWorkingTarget(call, key, settings);
  return settings;
}

function requireWorkingTarget({ services }: Call, key: string, settings: ScheduleSettings): void {
  const { config } = services;
  for (const target of scheduleTargets(config, key, settings)) requireDeliverable(services, target, invalid);
  const { Arn, Input } = settings.Target;
  const isBus = destinationOf(config, Arn).kind === 'bus';
  if (isBus && !config.captureDeliveries && tryParseObject(withPlaceholdersFilled(Input)) === undefined)
    throw invalid(`The Input for an event bus must be a JSON object (schedule ${key}).`);
}

function withPlaceholdersFilled(input: string | undefined): string {
  return input?.replace(/<aws\.scheduler\.[a-z-]+>/g, '1') ?? '{}';
}

/** `current` with the request's `Tags`. */
export function withTags(current: GroupRecord['tags'], { input, services }: Call): GroupRecord['tags'] {
  const { Tags } = readInput(v.object({ Tags: v.optional(tagList, []) }), input);
  const tags = { ...current, ...Object.fromEntries(Tags.map(({ Key, Value }) => [Key, Value])) };
  if (Object.keys(tags).length > TAGS_MAX)
    throw invalid(`A schedule group can have at most ${TAGS_MAX} tags.`);
  const empty = Tags.find(({ Value }) => Value === '');
  if (empty !== undefined) {
    const group = `schedule group ${String(input['Name'] ?? input['ResourceArn'])}`;
    const problem = `The tag '${empty.Key}' of the ${group} must have a value.`;
    services.strict.hit(SCHEDULER_POINTS['scheduler-empty-tag'], group, problem, invalid);
  }
  return tags;
}

export function readPage<T>({ input }: Call, listing: Listing<T>): Page<T> {
  const { NextToken: token, MaxResults: max } = readInput(paging, input);
  const page = pageOf(listing, { token, max });
  if (page === undefined) throw invalid('The NextToken is not valid.');
  return page;
}

export function groupSummary(config: AwsConfig, { key, value }: RegistryEntry<GroupRecord>): object {
  const seconds = value.createdAt / 1000;
  const names = { Arn: groupArn(config, key), Name: nameOfKey(key) };
  return { ...names, State: 'ACTIVE', CreationDate: seconds, LastModificationDate: seconds };
}

export function scheduleSummary(config: AwsConfig, { key, value }: RegistryEntry<ScheduleRecord>): object {
  const { group, name } = partsOfScheduleKey(key);
  return {
    Arn: scheduleArn(config, key),
    Name: name,
    GroupName: nameOfKey(group),
    State: value.settings.State,
    CreationDate: value.createdAt / 1000,
    LastModificationDate: value.modifiedAt / 1000,
    Target: { Arn: value.settings.Target.Arn },
  };
}

/** Checks the valid settings of the schedule with this key by AWS's further rules. */
function checkScheduleStrictly(call: Call, key: string, settings: ScheduleSettings): void {
  const { strict, clock } = call.services;
  // A declared schedule is stored again at each start, with its old dates and its stored role. An application takes its dates from real time.
  const ofClients = isFromAwsClient(call) ? clientProblems(settings, realTime(clock).now()) : [];
  for (const [point, text] of [...ofClients, ...targetProblems(settings.Target)])
    strict.hit(SCHEDULER_POINTS[point], `schedule ${key}`, `${text} (schedule ${key}).`, invalid);
}

function* clientProblems(settings: ScheduleSettings, now: number): Iterable<Problem> {
  const { ScheduleExpression: expression, StartDate = Infinity, State } = settings;
  const { RoleArn } = settings.Target;
  if (!ROLE_ARN.test(RoleArn))
    yield ['scheduler-role-arn', `The RoleArn ${RoleArn} is not the ARN of an IAM role`];
  if (expression.startsWith('at')) return;
  if (State === 'ENABLED' && StartDate * 1000 < now - START_GRACE_MS)
    yield ['scheduler-start-date', 'The StartDate you specify cannot be earlier than 5 minutes ago'];
  const timetable = timetableOfSchedule({
    settings: { ...settings, State: 'ENABLED' },
    revision: '',
    activeSince: now,
  });
  if (timetable?.after(-Infinity) === undefined)
    yield [
      'scheduler-never-fires',
      `The schedule expression ${expression} is invalid because it will never schedule an invocation`,
    ];
}

function* targetProblems(target: ScheduleTarget): Iterable<Problem> {
  const { Arn, Input, SqsParameters, EventBridgeParameters, DeadLetterConfig } = target;
  const [, , service = '', , , , , action = ''] = Arn.split(':');
  if (UNIVERSAL_ONLY_SERVICES.includes(service))
    yield ['scheduler-target-service', `${service} is not a supported service for a target`];
  if (service === 'scheduler' && /^[A-Z]/.test(action))
    yield ['scheduler-target-service', `The api ${action} is not valid, because it must begin in lower case`];
  if (JSON_SERVICES.includes(service) && tryParseJson(withPlaceholdersFilled(Input)) === undefined)
    yield ['scheduler-input-json', 'JSON syntax error in input for the target'];
  const escaped = escapedPlaceholders(Input ?? '').find((name) => name.startsWith('aws.scheduler.'));
  if (escaped !== undefined)
    yield [
      'scheduler-escaped-placeholder',
      `The placeholder <${escaped}> is never filled, because its brackets are escaped. Write the Input without Terraform's jsonencode`,
    ];
  if (SqsParameters !== undefined && service !== 'sqs')
    yield ['scheduler-sqs-parameters', 'Parameters SqsParameters not supported for the target'];
  if (EventBridgeParameters?.Source.startsWith('aws.') === true)
    yield [
      'scheduler-reserved-source',
      `The source ${EventBridgeParameters.Source} must not begin with aws.`,
    ];
  if (DeadLetterConfig?.Arn?.endsWith(FIFO_SUFFIX) === true)
    yield [
      'scheduler-dead-letter-queue',
      `The dead-letter queue ${DeadLetterConfig.Arn} must be a standard queue`,
    ];
}
