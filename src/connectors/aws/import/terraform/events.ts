import { asBoolean } from '../../../../input/files/scalars.ts';
import { type Table, isTable } from '../../../../input/schemas/read.ts';
import type { TerraformBlock, TerraformProject, TerraformResource } from '../../../kit/terraform.ts';
import type { Plan } from '../plan.ts';
import type { Common } from './common.ts';
import { orUnknown } from '../../../kit/not-known.ts';

/** For each argument, the member of AWS's API. A nested block has members of its own, and `many` if it can be repeated. */
interface Members {
  readonly [argument: string]: string | readonly [member: string, members: Members, many?: 'many'];
}

/** A resource can do without these. Any other argument decides what is sent, when or where, so it must be known. */
const OPTIONAL =
  /^(description|target_id|dead_letter_config|retry_policy|retention_days|maximum_retry_attempts|maximum_event_age_in_seconds)$/;
/** Polymq does not evaluate IAM policies. */
const WITHOUT_EFFECT =
  /^(region|role_arn|force_destroy|authorization_type|secret_arn|is_value_secret|\w+ion_date)$/;

const DELIVERY: Members = {
  arn: 'Arn',
  input: 'Input',
  dead_letter_config: ['DeadLetterConfig', { arn: 'Arn' }],
  retry_policy: [
    'RetryPolicy',
    {
      maximum_event_age_in_seconds: 'MaximumEventAgeInSeconds',
      maximum_retry_attempts: 'MaximumRetryAttempts',
    },
  ],
};
const SQS_PARAMETERS = ['SqsParameters', { message_group_id: 'MessageGroupId' }] as const;

const RULE: Members = {
  description: 'Description',
  event_bus_name: 'EventBusName',
  event_pattern: 'EventPattern',
  schedule_expression: 'ScheduleExpression',
  state: 'State',
};

const TARGET: Members = {
  ...DELIVERY,
  event_bus_name: 'EventBusName',
  rule: 'Rule',
  target_id: 'Id',
  input_path: 'InputPath',
  input_transformer: ['InputTransformer', { input_paths: 'InputPathsMap', input_template: 'InputTemplate' }],
  sqs_target: SQS_PARAMETERS,
  http_target: [
    'HttpParameters',
    {
      path_parameter_values: 'PathParameterValues',
      header_parameters: 'HeaderParameters',
      query_string_parameters: 'QueryStringParameters',
    },
  ],
};

const ARCHIVE: Members = {
  description: 'Description',
  event_source_arn: 'SourceArn',
  event_pattern: 'EventPattern',
  retention_days: 'RetentionDays',
};

const OAUTH: Members = {
  authorization_endpoint: 'AuthorizationEndpoint',
  http_method: 'HttpMethod',
  client_parameters: ['ClientParameters', { client_id: 'ClientID', client_secret: 'ClientSecret' }],
  oauth_http_parameters: [
    'OAuthHttpParameters',
    { body: ['BodyParameters', { key: 'Key', value: 'Value' }, 'many'] },
  ],
};

const CONNECTION: Members = {
  description: 'Description',
  auth_parameters: [
    'AuthParameters',
    {
      api_key: ['ApiKeyAuthParameters', { key: 'ApiKeyName', value: 'ApiKeyValue' }],
      basic: ['BasicAuthParameters', { username: 'Username', password: 'Password' }],
      oauth: ['OAuthParameters', OAUTH],
    },
  ],
};

const DESTINATION: Members = {
  description: 'Description',
  connection_arn: 'ConnectionArn',
  invocation_endpoint: 'InvocationEndpoint',
  http_method: 'HttpMethod',
  invocation_rate_limit_per_second: 'InvocationRateLimitPerSecond',
};

const SCHEDULE: Members = {
  description: 'Description',
  group_name: 'GroupName',
  schedule_expression: 'ScheduleExpression',
  schedule_expression_timezone: 'ScheduleExpressionTimezone',
  start_date: 'StartDate',
  end_date: 'EndDate',
  state: 'State',
  action_after_completion: 'ActionAfterCompletion',
  flexible_time_window: [
    'FlexibleTimeWindow',
    { mode: 'Mode', maximum_window_in_minutes: 'MaximumWindowInMinutes' },
  ],
  target: [
    'Target',
    {
      ...DELIVERY,
      sqs_parameters: SQS_PARAMETERS,
      eventbridge_parameters: ['EventBridgeParameters', { source: 'Source', detail_type: 'DetailType' }],
    },
  ],
};

type Method =
  | 'bus'
  | 'connection'
  | 'apiDestination'
  | 'rule'
  | 'target'
  | 'archive'
  | 'scheduleGroup'
  | 'schedule';

/** For each type, the plan's method and the properties that it takes. A type comes after those that it can name. */
const RESOURCES: Readonly<
  Record<string, readonly [method: Method, read: (resource: TerraformResource, common: Common) => Table]>
> = {
  aws_cloudwatch_event_bus: [
    'bus',
    (bus, common) => ({
      Name: common.name(bus),
      Tags: common.tags(bus),
      ...membersOf(bus, { description: 'Description' }),
    }),
  ],
  aws_cloudwatch_event_connection: [
    'connection',
    (connection, common) => ({ Name: common.name(connection), ...membersOf(connection, CONNECTION) }),
  ],
  aws_cloudwatch_event_api_destination: [
    'apiDestination',
    (destination, common) => ({ Name: common.name(destination), ...membersOf(destination, DESTINATION) }),
  ],
  aws_cloudwatch_event_rule: [
    'rule',
    (rule, common) => ({
      Name: common.name(rule),
      Tags: common.tags(rule),
      // Older versions of the provider have only `is_enabled`.
      ...(asBoolean(rule.value('is_enabled')) === false && { State: 'DISABLED' }),
      ...membersOf(rule, RULE),
    }),
  ],
  aws_cloudwatch_event_target: [
    'target',
    (target) => ({
      ...membersOf(target, TARGET),
      hasRole: orUnknown(() => target.text('role_arn')) !== undefined,
    }),
  ],
  aws_cloudwatch_event_archive: [
    'archive',
    (archive, common) => ({ ArchiveName: common.name(archive), ...membersOf(archive, ARCHIVE) }),
  ],
  aws_scheduler_schedule_group: [
    'scheduleGroup',
    (group, common) => {
      group.optional('state');
      return { Name: common.name(group), Tags: common.tags(group) };
    },
  ],
  aws_scheduler_schedule: [
    'schedule',
    (schedule, common) => ({ Name: common.name(schedule), ...membersOf(schedule, SCHEDULE) }),
  ],
};

export const EVENT_TYPES: readonly string[] = Object.keys(RESOURCES);

/** Adds the resources of EventBridge and Scheduler. The plan must already have the queues, topics and functions. */
export function addEvents(project: TerraformProject, plan: Plan, common: Common, isStrict: boolean): void {
  for (const [type, [method, read]] of Object.entries(RESOURCES))
    project.each(type, (resource) => {
      const properties = read(resource, common);
      resource.skipRest(WITHOUT_EFFECT);
      const keepsPlaceholder = (): boolean => {
        const outcome = isStrict ? '' : '. Polymq fills it, except in strict mode';
        plan.note(
          resource.place,
          `jsonencode escapes the < and > of a placeholder, so AWS never fills it. Use a heredoc instead${outcome}`,
        );
        return isStrict;
      };
      plan.events[method](resource.place, unescaped(properties, keepsPlaceholder));
    });
}

/** The arguments that are set, as members of AWS's API. Throws NotKnown. */
function membersOf(block: TerraformBlock, members: Members): Table {
  const entries = Object.entries(members).map(([argument, form]) => {
    const read = (): unknown => {
      if (typeof form === 'string') return block.value(argument);
      const all = block.blocks(argument).map((inner) => membersOf(inner, form[1]));
      return form[2] === 'many' ? all : all[0];
    };
    const value = OPTIONAL.test(argument) ? block.attempt(argument, read) : read();
    // A state has 0 for a maximum age that is not set.
    const isUnset = value === '' || (value === 0 && argument === 'maximum_event_age_in_seconds');
    return [typeof form === 'string' ? form : form[0], isUnset ? undefined : value] as const;
  });
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

const ESCAPED_PLACEHOLDER = /\\u003c[\w.-]+\\u003e/;

/**
 * Terraform's `jsonencode` escapes `<`, `>` and `&`. This restores them in patterns, inputs and input templates, where people read them.
 * AWS never fills an escaped placeholder, so `keepsPlaceholder` decides whether a text with one stays as it is.
 */
function unescaped(properties: Table, keepsPlaceholder: () => boolean): Table {
  const entries = Object.entries(properties).map(([key, value]) => {
    if (isTable(value) && /^(Target|InputTransformer)$/.test(key))
      return [key, unescaped(value, keepsPlaceholder)];
    if (typeof value !== 'string' || !/^(EventPattern|Input|InputTemplate)$/.test(key)) return [key, value];
    const mayHavePlaceholder =
      key === 'InputTemplate' || (key === 'Input' && value.includes('aws.scheduler.'));
    if (mayHavePlaceholder && ESCAPED_PLACEHOLDER.test(value) && keepsPlaceholder()) return [key, value];
    const restored = value.replace(/\\(?:u00(3c|3e|26)|.)/g, (found, code?: string) =>
      code === undefined ? found : String.fromCharCode(Number.parseInt(code, 16)),
    );
    return [key, restored];
  });
  return Object.fromEntries(entries) as Table;
}
