import { asText } from '../../../input/files/scalars.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import { EVENT_BUS, isCall, listOf, tableOf, TOPIC } from './intrinsics.ts';

/** Merges as the framework does: maps by key and lists by position. The call of a function is replaced as a whole. */
export function deepMerged(earlier: unknown, later: unknown): unknown {
  if (Array.isArray(earlier) && Array.isArray(later))
    return (earlier.length > later.length ? earlier : later).map((_, i) => deepMerged(earlier[i], later[i]));
  if (!isTable(earlier) || !isTable(later) || isCall(earlier) || isCall(later))
    return later === undefined ? earlier : later;
  const own = (table: Table, key: string): unknown => (Object.hasOwn(table, key) ? table[key] : undefined);
  const keys = Object.keys({ ...earlier, ...later });
  return Object.fromEntries(keys.map((key) => [key, deepMerged(own(earlier, key), own(later, key))]));
}

/** SAM's events for an `eventBridge`, `cloudwatchEvent` or `schedule` event, which may have several rates. Undefined for any other. */
export function samRuleEvents(
  written: Table,
  resources: Record<string, unknown>,
): readonly Table[] | undefined {
  const given = written['eventBridge'] ?? written['cloudwatchEvent'] ?? written['schedule'];
  if (given === undefined) return undefined;
  const options: Table = isTable(given) && !isCall(given) ? given : { rate: given };
  const {
    eventBus,
    pattern,
    event,
    schedule,
    rate,
    method,
    timezone,
    retryPolicy,
    inputTransformer,
    input,
    ...rest
  } = options;
  const { deadLetterQueueArn, ...others } = rest;
  const { maximumEventAge, maximumRetryAttempts } = tableOf(retryPolicy);
  const { body } = tableOf(input);
  const busName = asText(eventBus);
  // The framework creates a bus that is given by its name.
  if (busName !== undefined && busName !== 'default' && !busName.startsWith('arn:'))
    resources[`${logicalName(busName)}EventBridgeEventBus`] ??= {
      Type: EVENT_BUS,
      Properties: { Name: busName },
    };
  const common = {
    ...inPascalCase(others),
    EventBusName: eventBus,
    Pattern: pattern ?? event,
    // The framework turns a `body` that is a map into text, as an HTTP event has it.
    Input:
      isTable(body) && written['schedule'] !== undefined
        ? { ...tableOf(input), body: { 'Fn::ToJsonString': body } }
        : input,
    InputTransformer: inputTransformer && inPascalCase(tableOf(inputTransformer)),
    RetryPolicy: { MaximumEventAgeInSeconds: maximumEventAge, MaximumRetryAttempts: maximumRetryAttempts },
    DeadLetterConfig: { Arn: deadLetterQueueArn },
    ScheduleExpressionTimezone: timezone,
  };
  const rates = listOf(rate ?? schedule);
  return (rates.length === 0 ? [undefined] : rates).map((one) =>
    asText(method) === 'scheduler'
      ? { Type: 'ScheduleV2', Properties: { ...common, ScheduleExpression: one } }
      : { Type: 'EventBridgeRule', Properties: { ...common, Schedule: one } },
  );
}

/** SAM's event for one of Serverless's. An `sns` event that has no ARN also adds its topic to `resources`. */
export function samEvent({ sqs, sns }: Table, functionId: string, resources: Record<string, unknown>): Table {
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
    // A resource with the mapping's logical id overrides what the framework generates.
    const id = `${functionId}EventSourceMappingSQS${logicalName(sourceNameOf(arn))}`;
    const { Properties: overrides } = tableOf(resources[id]);
    Reflect.deleteProperty(resources, id);
    return { Type: 'SQS', Properties: deepMerged(Properties, tableOf(overrides)) };
  }
  if (sns === undefined) return {};
  const isName = asText(sns)?.startsWith('arn:') === false;
  const { arn, topicName, displayName, redrivePolicy, ...others } = isName
    ? ({ topicName: sns } as Table)
    : fieldsOf(sns);
  let Topic = arn;
  if (arn === undefined) {
    const id = `SNSTopic${logicalName(asText(topicName) ?? '')}`;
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

/** The part of a queue's ARN or reference after which the framework names its mapping. */
function sourceNameOf(arn: unknown): string {
  const [argument = arn] = Object.values(tableOf(arn));
  const [first, parts] = listOf(argument);
  const text = asText(Array.isArray(parts) ? parts.at(-1) : first) ?? '';
  return text.replace(/\.Arn$/, '').replace(/^arn:.*:/, '');
}

function logicalName(name: string): string {
  return capitalized(name.replace(/[^A-Za-z0-9]/g, ''));
}

export function capitalized(name: string): string {
  return name.charAt(0).toUpperCase() + name.slice(1);
}
