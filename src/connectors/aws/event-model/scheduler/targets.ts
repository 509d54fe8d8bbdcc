import { keepingNumbers, stringifyExactJson } from '../../../../base/exact-json.ts';
import { tryParseObject } from '../../../../base/json.ts';
import { isTable, type Table } from '../../../../input/schemas/read.ts';
import type { TargetDescription } from '../target.ts';
import { FIFO_SUFFIX, queueNameOfUrl } from '../../shared/names.ts';
import type { Namespace } from '../../config/namespace-schema.ts';
import { invalid } from './errors.ts';
import type { ScheduleTarget } from './schedule-input.ts';

const UNIVERSAL = /^arn:[^:]+:scheduler:::aws-sdk:(.+)$/;
/** SQS, SNS and EventBridge all take ten entries in a batch. */
const ENTRIES_MAX = 10;

/** One message that a schedule sends each time. Its texts may hold placeholders. */
export interface Sending {
  readonly target: TargetDescription;
  /** Undefined: the schedule has no input, and the target gets a notification in its place. */
  readonly payload: string | undefined;
  /** Further parameters of SendMessage, Publish or a PutEvents entry. */
  readonly parameters?: Table;
}

/** What a templated or a universal target sends. Throws `invalid-argument` for a target that could never work. */
export function sendingsOf(given: ScheduleTarget, namespace: Namespace): readonly Sending[] {
  const { Arn, Input, RetryPolicy, DeadLetterConfig, SqsParameters, EventBridgeParameters } = given;
  const action = UNIVERSAL.exec(Arn)?.[1];
  const sendings = action === undefined ? undefined : universal(action, Input, namespace);
  if (sendings !== undefined)
    return sendings.map((one) => ({ ...one, target: { ...one.target, RetryPolicy, DeadLetterConfig } }));
  if (/^arn:[^:]+:sqs:/.test(Arn) && Arn.endsWith(FIFO_SUFFIX) && SqsParameters?.MessageGroupId === undefined)
    throw invalid('SqsParameters.MessageGroupId must be provided for a FIFO queue.');
  const isBus = /^arn:[^:]+:events:.*:event-bus\//.test(Arn);
  if (isBus && EventBridgeParameters === undefined)
    throw invalid('EventBridgeParameters with DetailType and Source must be provided for an event bus.');
  const target = { Arn, RetryPolicy, DeadLetterConfig, SqsParameters, EventBridgeParameters };
  return [{ target, payload: Input ?? (isBus ? '{}' : undefined) }];
}

/** Undefined for an action that Polymq lacks. */
function universal(
  action: string,
  input: string | undefined,
  namespace: Namespace,
): readonly Sending[] | undefined {
  const text = input ?? '{}';
  const request = keepingNumbers(tryParseObject(text), text);
  if (request === undefined)
    throw invalid('Invalid RequestJson provided. Reason: the Input is not a JSON object.');
  const arnOf = (service: string, type: string, name: string): string =>
    name.startsWith('arn:')
      ? name
      : `arn:aws:${service}:${namespace.region}:${namespace.accountId}:${type}${name}`;
  switch (action) {
    case 'sqs:sendMessage':
    case 'sqs:sendMessageBatch': {
      const Arn = queueArnOfUrl(textIn(request, 'QueueUrl'), namespace);
      const entries = action.endsWith('Batch') ? entriesIn(request, 'Entries') : [request];
      return entries.map((entry) => sendingOf({ Arn }, entry, 'MessageBody'));
    }
    case 'sns:publish':
    case 'sns:publishBatch': {
      if ('PhoneNumber' in request) return undefined;
      const Arn = textIn(request, 'TargetArn' in request ? 'TargetArn' : 'TopicArn');
      const entries = action.endsWith('Batch') ? entriesIn(request, 'PublishBatchRequestEntries') : [request];
      return entries.map((entry) => sendingOf({ Arn }, entry, 'Message'));
    }
    case 'eventbridge:putEvents':
      return entriesIn(request, 'Entries').map((entry) => {
        const Arn = arnOf(
          'events',
          'event-bus/',
          textIn({ EventBusName: 'default', ...entry }, 'EventBusName'),
        );
        const EventBridgeParameters = {
          Source: textIn(entry, 'Source'),
          DetailType: textIn(entry, 'DetailType'),
        };
        return sendingOf({ Arn, EventBridgeParameters }, entry, 'Detail');
      });
    case 'lambda:invoke': {
      const Arn = arnOf('lambda', 'function:', textIn(request, 'FunctionName'));
      return [{ target: { Arn }, payload: textIn({ Payload: '{}', ...request }, 'Payload') }];
    }
    default:
      return undefined;
  }
}

function sendingOf(target: TargetDescription, entry: Table, bodyMember: string): Sending {
  const parameters = Object.fromEntries(Object.entries(entry).filter(([key]) => key !== bodyMember));
  return { target, payload: textIn(entry, bodyMember), parameters };
}

/** A member that holds JSON may be given as a structure. */
function textIn(request: Table, member: string): string {
  const value = request[member];
  if (typeof value === 'string' && value !== '') return value;
  return isTable(value) ? stringifyExactJson(value) : missing(member);
}

function entriesIn(request: Table, member: string): readonly Table[] {
  const entries: unknown = request[member];
  if (!Array.isArray(entries) || entries.length === 0 || !entries.every(isTable)) return missing(member);
  if (entries.length > ENTRIES_MAX)
    throw invalid(`Invalid RequestJson provided. Reason: ${member} has more than ${ENTRIES_MAX} entries.`);
  return entries;
}

function missing(member: string): never {
  throw invalid(
    `Invalid RequestJson provided. Reason: The request is missing the following field(s): ${member}.`,
  );
}

function queueArnOfUrl(url: string, own: Namespace): string {
  const accountId = /[/.](\d{12})\/[^/]+\/?$/.exec(url)?.[1] ?? own.accountId;
  const region = /[/.]([a-z]{2}(?:-[a-z]+)+-\d)[/.](?=.*\d{12}\/)/.exec(url)?.[1] ?? own.region;
  return `arn:aws:sqs:${region}:${accountId}:${queueNameOfUrl(url)}`;
}
