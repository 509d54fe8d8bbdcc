import { tryJson } from '../../../../input/files/json.ts';
import { asText } from '../../../../input/files/scalars.ts';
import { isTable, type Table } from '../../../../input/schemas/read.ts';
import { filled, type ImportOptions } from '../../../kit/importer.ts';
import { notKnown, orElse } from '../../../kit/not-known.ts';
import type {
  ComputedAttribute,
  TerraformBlock,
  TerraformMapping,
  TerraformResource,
} from '../../../kit/terraform.ts';
import { FIFO_SUFFIX } from '../../shared/names.ts';
import { functionIn } from '../planned-functions.ts';
import { ANY_VERSION, DEFAULT_ACCOUNT, DEFAULT_REGION, environmentRegion } from '../intrinsics.ts';

type Text = (resource: TerraformResource, options: ImportOptions) => string;

/** The region that a resource or its provider names. Throws NotKnown. */
export function namedRegion(resource: TerraformResource): string | undefined {
  return resource.text('region') ?? resource.provider.text('region');
}

const defaultRegion = (options: ImportOptions): string => environmentRegion(options) ?? DEFAULT_REGION;

/** In an ARN, Polymq reads only the name, so an unknown region does not make the ARN unknown. */
const arnRegion: Text = (resource, options) => orElse(() => namedRegion(resource)) ?? defaultRegion(options);

const region: Text = (resource, options) => namedRegion(resource) ?? defaultRegion(options);
const account: Text = (_, { parameters }) => parameters.get('AWS::AccountId') ?? DEFAULT_ACCOUNT;

/** Without a `name`, Terraform makes one up, so any name is right. */
export function nameOf(resource: TerraformResource): string {
  const [name, prefix] = [resource.text('name'), resource.text('name_prefix')];
  const isFifo =
    resource.type.startsWith('aws_s') &&
    ['fifo_queue', 'fifo_topic'].some((key) => resource.text(key) === 'true');
  return name ?? `${prefix ?? ''}${resource.label}${isFifo ? FIFO_SUFFIX : ''}`;
}

export function busOf(resource: TerraformResource): string {
  return resource.text('event_bus_name')?.replace(/^arn:.*:event-bus\//, '') ?? 'default';
}

const arn =
  (service: string, path: (resource: TerraformResource) => string): Text =>
  (resource, options) =>
    `arn:aws:${service}:${arnRegion(resource, options)}:${account(resource, options)}:${path(resource)}`;
const named = (service: string, kind: string): Record<string, ComputedAttribute> => ({
  name: nameOf,
  id: nameOf,
  arn: arn(service, (resource) => kind + nameOf(resource)),
});

const queueUrl: Text = (resource, options) =>
  `https://sqs.${arnRegion(resource, options)}.amazonaws.com/${account(resource, options)}/${nameOf(resource)}`;
const functionName = (resource: TerraformResource): string => functionIn(resource.required('function_name'));
const functionArn = arn('lambda', (resource) => `function:${functionName(resource)}`);
const bucket = (resource: TerraformResource): string =>
  resource.text('bucket') ?? notKnown(`${resource.type} has no name before it is created`);

const QUEUE = { ...named('sqs', ''), id: queueUrl, url: queueUrl };
const TOPIC = { ...named('sns', ''), id: arn('sns', nameOf), owner: account };
const FUNCTION = {
  id: functionName,
  arn: functionArn,
  version: () => ANY_VERSION,
  qualified_arn: arn('lambda', (resource) => `function:${functionName(resource)}:${ANY_VERSION}`),
};
const aliasArn = arn(
  'lambda',
  (alias) => `function:${functionName(alias)}:${orElse(() => nameOf(alias)) ?? ANY_VERSION}`,
);
const ALIAS = { id: aliasArn, arn: aliasArn };
const BUCKET = { id: bucket, arn: (resource: TerraformResource) => `arn:aws:s3:::${bucket(resource)}` };
const ROLE: Record<string, ComputedAttribute> = {
  name: nameOf,
  id: nameOf,
  arn: (resource, options) =>
    `arn:aws:iam::${account(resource, options)}:role${resource.text('path') ?? '/'}${nameOf(resource)}`,
};

/** The attributes that the AWS provider fills in, for the resources that messaging resources usually refer to. */
export const COMPUTED: TerraformMapping['computed'] = {
  aws_sqs_queue: QUEUE,
  'data.aws_sqs_queue': QUEUE,
  aws_sns_topic: TOPIC,
  'data.aws_sns_topic': TOPIC,
  aws_lambda_function: FUNCTION,
  'data.aws_lambda_function': FUNCTION,
  aws_lambda_alias: ALIAS,
  'data.aws_lambda_alias': ALIAS,
  aws_cloudwatch_event_bus: named('events', 'event-bus/'),
  'data.aws_cloudwatch_event_bus': named('events', 'event-bus/'),
  aws_cloudwatch_event_rule: {
    name: nameOf,
    event_bus_name: busOf,
    id: (rule) => `${busOf(rule)}/${nameOf(rule)}`.replace(/^default\//, ''),
    arn: arn('events', (rule) => `rule/${busOf(rule)}/${nameOf(rule)}`.replace(/^rule\/default\//, 'rule/')),
  },
  aws_cloudwatch_event_connection: named('events', 'connection/'),
  aws_cloudwatch_event_api_destination: named('events', 'api-destination/'),
  aws_scheduler_schedule_group: named('scheduler', 'schedule-group/'),
  aws_cloudwatch_log_group: named('logs', 'log-group:'),
  aws_sfn_state_machine: {
    name: nameOf,
    id: arn('states', (one) => `stateMachine:${nameOf(one)}`),
    arn: arn('states', (one) => `stateMachine:${nameOf(one)}`),
  },
  aws_kinesis_stream: { arn: arn('kinesis', (stream) => `stream/${nameOf(stream)}`) },
  aws_ecs_cluster: { arn: arn('ecs', (cluster) => `cluster/${nameOf(cluster)}`) },
  aws_s3_bucket: BUCKET,
  'data.aws_s3_bucket': BUCKET,
  aws_iam_role: ROLE,
  'data.aws_iam_role': ROLE,
  'data.aws_caller_identity': { account_id: account, id: account },
  'data.aws_region': { name: region, region, id: region },
  'data.aws_partition': { partition: () => 'aws', id: () => 'aws', dns_suffix: () => 'amazonaws.com' },
  'data.aws_iam_policy_document': { json: policyDocument, minified_json: policyDocument },
};

function policyDocument(document: TerraformResource): string {
  const statementsIn = (list: string, single: string): Table[] =>
    [document.value(list) ?? [], document.text(single) ?? []]
      .flat()
      .flatMap((text) => parsedStatements(asText(text) ?? ''));
  const own = document.blocks('statement').map(statementOf);
  const all = [
    ...statementsIn('source_policy_documents', 'source_json'),
    ...own,
    ...statementsIn('override_policy_documents', 'override_json'),
  ];
  // A statement replaces an earlier one with the same Sid.
  const Statement = [
    ...new Map(
      all.map((one, index) => [one['Sid'] === undefined || one['Sid'] === '' ? index : one['Sid'], one]),
    ).values(),
  ];
  const policy = filled({
    Version: document.text('version') ?? '2012-10-17',
    Id: document.text('policy_id'),
    Statement,
  });
  return JSON.stringify(policy).replaceAll('&{', '${');
}

function parsedStatements(text: string): Table[] {
  const policy = text === '' ? {} : tryJson(text);
  if (!isTable(policy)) notKnown('a policy document is not JSON');
  return [policy['Statement']].flat().filter(isTable);
}

function statementOf(statement: TerraformBlock): Table {
  const single = (list: unknown): unknown => (Array.isArray(list) && list.length === 1 ? list[0] : list);
  const principals = (name: string): unknown => {
    const byType = new Map<string, unknown[]>();
    for (const one of statement.blocks(name))
      byType.set(
        one.required('type'),
        [byType.get(one.required('type')) ?? [], one.value('identifiers')].flat(),
      );
    return byType.has('*')
      ? '*'
      : Object.fromEntries([...byType].map(([type, list]) => [type, single(list)]));
  };
  const conditions = new Map<string, Table>();
  for (const one of statement.blocks('condition'))
    conditions.set(one.required('test'), {
      ...conditions.get(one.required('test')),
      [one.required('variable')]: single(one.value('values')),
    });
  return filled({
    Sid: statement.text('sid'),
    Effect: statement.text('effect') ?? 'Allow',
    Action: single(statement.value('actions')),
    NotAction: single(statement.value('not_actions')),
    Resource: single(statement.value('resources')),
    NotResource: single(statement.value('not_resources')),
    Principal: principals('principals'),
    NotPrincipal: principals('not_principals'),
    Condition: Object.fromEntries(conditions),
  });
}
