import { asText } from '../../kit/files/scalars.js';
import type { ImportOptions } from '../../kit/importer.js';
import { isTable, type Table } from '../../kit/schemas/read.js';
import { importResources } from './cloudformation.js';
import { lostFilterKey, unfiltered } from './filters.js';
import { SAM_FUNCTION } from './functions.js';
import { listOf, tableOf, TOPIC, UNRESOLVED } from './intrinsics.js';
import type { Plan } from './plan.js';
import { Variables } from './serverless-variables.js';

type Template = Record<string, Record<string, unknown>>;

/** The timeout of a function for which neither it nor the provider names one. */
const DEFAULT_TIMEOUT_SECONDS = 6;

export function isServerless(data: unknown): data is Table {
  const { service, provider, functions, resources } = tableOf(data);
  return service !== undefined && (provider ?? functions ?? resources) !== undefined;
}

/** Imports a serverless.yml by turning it into a SAM template. */
export function importServerless(path: string, file: Table, options: ImportOptions, plan: Plan): void {
  const variables = new Variables(path, file, options);
  const { stage, region } = variables;
  const service = asText(variables.resolved('${self:service}')) ?? 'service';
  /** A section may be a list of parts, each from a file. */
  const partsOf = (section: string): readonly Table[] =>
    listOf(variables.resolved(file[section])).map((part) => known(section, part, plan));

  const resources: Record<string, unknown> = {};
  const template: Template = { Resources: resources };
  for (const [section, entries] of partsOf('resources').flatMap((part) => Object.entries(part))) {
    if (section === 'extensions')
      plan.skip('resources.extensions', 'move these properties into their resources');
    else Object.assign((template[section] ??= {}), known(`resources.${section}`, entries, plan));
  }
  // The provider's other settings are not resolved, because they may name files that do not matter here.
  const { timeout, reservedConcurrency } = tableOf(file['provider']);
  const defaults = isTable(file['provider']) ? { timeout, reservedConcurrency } : file['provider'];
  const provider = known('provider', variables.resolved(defaults), plan);
  for (const [key, written] of partsOf('functions').flatMap((part) => Object.entries(part))) {
    const own = known(`functions.${key}`, written, plan);
    const { name = `${service}-${stage}-${key}`, events, condition } = own;
    const place = `functions.${key}.events`;
    const Events = listOf(events).map((event) =>
      samEvent(withoutStrays(place, known(place, event, plan), plan), resources),
    );
    const id = `${capitalized(key.replaceAll('-', 'Dash').replaceAll('_', 'Underscore'))}LambdaFunction`;
    // A resource with the function's logical id overrides what the framework generates.
    const { Properties: overrides, Condition = condition } = tableOf(resources[id]);
    resources[id] = {
      Type: SAM_FUNCTION,
      Condition,
      Properties: {
        FunctionName: name,
        ...samProperties(own, provider),
        ...tableOf(overrides),
        Events: Object.fromEntries(Events.entries()),
      },
    };
  }
  if (file['constructs'] !== undefined) plan.skip('constructs', 'plug-ins are not run');
  if (tableOf(file['provider'])['stackTags'] !== undefined)
    plan.skip('provider.stackTags', "only a resource's own Tags are imported");
  const stack = { name: `${service}-${stage}`, region, parameters: options.parameters, invokesByName: true };
  importResources(template, stack, plan);
}

/** The settings of a function that affect deliveries, as SAM's properties. */
function samProperties(own: Table, provider: Table): Table {
  const { timeout, reservedConcurrency, onError, destinations, maximumRetryAttempts, maximumEventAge } = own;
  return {
    Timeout: timeout ?? provider['timeout'] ?? DEFAULT_TIMEOUT_SECONDS,
    ReservedConcurrentExecutions: reservedConcurrency ?? provider['reservedConcurrency'],
    DeadLetterQueue: onError,
    EventInvokeConfig: destinations ?? maximumRetryAttempts ?? maximumEventAge,
  };
}

/** The event, or none if a filter stands beside its `sqs` or `sns` key and not inside it. */
function withoutStrays(place: string, event: Table, plan: Plan): Table {
  const { sqs, sns, ...strays } = event;
  if (sqs === undefined && sns === undefined) return event;
  for (const key of Object.keys(strays))
    plan.skip(`${place}.${key}`, `indent it under ${sqs === undefined ? 'sns' : 'sqs'}`);
  const lost = lostFilterKey(strays);
  if (lost === undefined) return event;
  plan.skip(place, unfiltered(lost));
  return {};
}

/** The map, or an empty one and a note if it comes from a variable without a value. */
function known(place: string, value: unknown, plan: Plan): Table {
  const reason = asText(tableOf(value)[UNRESOLVED]);
  if (reason === undefined) return tableOf(value);
  plan.skip(place, reason);
  return {};
}

/** An `sns` event that has no ARN also adds its topic to `resources`. */
function samEvent({ sqs, sns }: Table, resources: Record<string, unknown>): Table {
  if (sqs !== undefined) {
    const {
      arn,
      batchSize,
      maximumBatchingWindow,
      maximumConcurrency,
      functionResponseType,
      filterPatterns,
      ...others
    } = fieldsOf(sqs);
    const Properties = {
      ...inPascalCase(others),
      Queue: arn,
      BatchSize: batchSize,
      MaximumBatchingWindowInSeconds: maximumBatchingWindow,
      ScalingConfig: { MaximumConcurrency: maximumConcurrency },
      FunctionResponseTypes: functionResponseType,
      FilterCriteria: { Filters: listOf(filterPatterns).map((Pattern) => ({ Pattern })) },
    };
    return { Type: 'SQS', Properties };
  }
  if (sns === undefined) return {};
  const isName = asText(sns)?.startsWith('arn:') === false;
  const { arn, topicName, displayName, redrivePolicy, ...others } = isName
    ? ({ topicName: sns } as Table)
    : fieldsOf(sns);
  let Topic = arn;
  if (arn === undefined) {
    const id = `SNSTopic${capitalized((asText(topicName) ?? '').replace(/[^A-Za-z0-9]/g, ''))}`;
    const { Properties: own } = tableOf(resources[id]);
    resources[id] = {
      Type: TOPIC,
      Properties: { TopicName: topicName, DisplayName: displayName, ...tableOf(own) },
    };
    Topic = { Ref: id };
  }
  return {
    Type: 'SNS',
    Properties: { ...inPascalCase(others), Topic, RedrivePolicy: redriveOf(redrivePolicy) },
  };
}

function redriveOf(policy: unknown): unknown {
  if (!isTable(policy)) return policy;
  const { deadLetterTargetArn, deadLetterTargetRef, deadLetterTargetImport } = policy;
  const imported = tableOf(deadLetterTargetImport)['arn'];
  const other =
    imported === undefined ? { 'Fn::GetAtt': [deadLetterTargetRef, 'Arn'] } : { 'Fn::ImportValue': imported };
  return { deadLetterTargetArn: deadLetterTargetArn ?? other };
}

/** An event is a map of options, or just an ARN, which may be the call of a function. */
function fieldsOf(event: unknown): Table {
  return isTable(event) && ('arn' in event || 'topicName' in event) ? event : { arn: event };
}

function inPascalCase(table: Table): Table {
  return Object.fromEntries(Object.entries(table).map(([key, value]) => [capitalized(key), value]));
}

function capitalized(name: string): string {
  return name.charAt(0).toUpperCase() + name.slice(1);
}
