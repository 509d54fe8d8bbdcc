import { asBoolean, asText } from '../../../input/files/scalars.ts';
import type { Table } from '../../../input/schemas/read.ts';
import { listOf, nameProperty, tableOf, unresolved } from './intrinsics.ts';
import type { StackReader } from './stack-reader.ts';

const METHODS = {
  'AWS::Events::EventBus': 'bus',
  'AWS::Events::Connection': 'connection',
  'AWS::Events::ApiDestination': 'apiDestination',
  'AWS::Events::Rule': 'rule',
  'AWS::Events::Archive': 'archive',
  'AWS::Scheduler::ScheduleGroup': 'scheduleGroup',
  'AWS::Scheduler::Schedule': 'schedule',
} as const;

/** The resource types of EventBridge and Scheduler, in the order in which they are imported. */
export const EVENT_TYPES: readonly string[] = Object.keys(METHODS);
/** The types of a SAM function's events that become a rule or a schedule. */
export const SAM_EVENT_TYPES: readonly string[] = [
  'EventBridgeRule',
  'CloudWatchEvent',
  'Schedule',
  'ScheduleV2',
];

/** Properties that only serve IAM, and refer to resources that only AWS can create. */
const IGNORED = ['RoleArn', 'PermissionsBoundary', 'OmitName'];
/** Properties that a resource can do without. Any other decides what is sent, when or where, so it must be known. */
const OPTIONAL =
  /^(Description|Kms.*|Policy|LogConfig|DeadLetterConfig|RetryPolicy|RetentionDays|\w+(?<!Sqs|Http|EventBridge|Auth)Parameters)$/;

/** Computes properties. Throws Unresolved if one that matters cannot be computed. */
function valuesOf(read: StackReader, place: string, written: unknown, ...except: readonly string[]): Table {
  const entries = Object.entries(tableOf(read.intrinsics.branch(written)))
    .filter(([key]) => !IGNORED.includes(key) && !except.includes(key))
    .map(
      ([key, value]) =>
        [key, OPTIONAL.test(key) ? read.optional(place, key, value) : read.intrinsics.value(value)] as const,
    );
  return Object.fromEntries(entries);
}

/** Adds a resource of one of `EVENT_TYPES` to the plan. Throws Unresolved. */
export function addEventResource(read: StackReader, id: string, type: string, properties: Table): void {
  const { events } = read.plan;
  const { Tags, Target, Targets } = properties;
  const nameKey = nameProperty(type) ?? 'Name';
  const values = valuesOf(read, id, properties, nameKey, 'Tags', 'Target', 'Targets');
  const name = read.name(id);
  events[METHODS[type as keyof typeof METHODS]](id, {
    ...values,
    [nameKey]: name,
    ...(Tags !== undefined && { Tags: read.tags(id, Tags) }),
    ...(Target !== undefined && { Target: valuesOf(read, `${id}.Target`, Target) }),
  });
  for (const [i, written] of listOf(read.intrinsics.branch(Targets)).entries()) {
    const place = `${id}.Targets[${i}]`;
    const target = read.attempt(place, () => valuesOf(read, place, written)) ?? {};
    if (Object.keys(target).length === 0) continue;
    const hasRole = read.intrinsics.mayBeSet(tableOf(read.intrinsics.branch(written))['RoleArn']);
    events.target(place, { EventBusName: values['EventBusName'], Rule: name, hasRole, ...target });
  }
}

/** Adds the rule or the schedule that SAM makes of an event of the function `id`. Throws Unresolved. */
export function addSamEvent(
  read: StackReader,
  id: string,
  eventName: string,
  { Type, Properties }: Table,
): void {
  const { plan, intrinsics } = read;
  const place = `${id}.Events.${eventName}`;
  const { Input, InputPath, InputTransformer, RetryPolicy, DeadLetterConfig, Target, ...rest } = valuesOf(
    read,
    place,
    Properties,
  );
  const { Name, RuleName, Enabled, Pattern, Schedule, ...others } = rest;
  const generated = read.generatedName(`${id}${eventName}`);
  const { Type: deadLetterType, QueueLogicalId, Arn: deadLetterArn } = tableOf(DeadLetterConfig);
  const queue = deadLetterType === undefined ? undefined : (asText(QueueLogicalId) ?? `${generated}Queue`);
  if (queue !== undefined) plan.queue({ place, name: queue });
  const target = {
    ...tableOf(Target),
    Arn: intrinsics.text({ 'Fn::GetAtt': [id, 'Arn'] }),
    Input,
    InputPath,
    InputTransformer,
    RetryPolicy,
    DeadLetterConfig: { Arn: deadLetterArn ?? queue },
  };
  const isEnabled =
    Enabled === undefined || (asBoolean(Enabled) ?? unresolved('Enabled must be true or false'));
  const common = { Name: Name ?? RuleName ?? generated, ...(!isEnabled && { State: 'DISABLED' }), ...others };
  if (asText(Type) === 'ScheduleV2') plan.events.schedule(place, { ...common, Target: target });
  else
    plan.events.rule(place, {
      ...common,
      EventPattern: Pattern,
      ScheduleExpression: Schedule,
      Targets: [target],
    });
}
