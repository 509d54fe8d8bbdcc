import { BrokerError } from '../../../core/errors.ts';
import type { MessageContent } from '../../../core/ports/observer.ts';
import { UNNAMED } from '../../kit/refusals/excerpt.ts';
import { keysOf } from '../../kit/refusals/nearest-name.ts';
import type { RefusedSend } from '../../kit/refusals/refused-sends.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { queueUsedBy, topicUsedBy, type Asked } from '../shared/access/requirements.ts';
import { SNS_PREFIX, SQS_PREFIX } from '../shared/names.ts';
import { TOPIC_KIND } from '../sns/topics/topic-registry.ts';
import { QUEUE_KIND, type QueueContext } from '../sqs/queues/queue-registry.ts';
import { AwsError } from '../wire/error.ts';
import { jsonRequest, queryRequest } from '../wire/request.ts';
import type { BatchResult } from '../shared/calls/batch.ts';
import { brokerErrorOf } from '../shared/calls/in-process-call.ts';
import type { Input } from '../shared/calls/input.ts';
import { headOf } from './query-operation.ts';
import type { Exchange } from './request-call.ts';
import { UNKNOWN_HOST } from '../../../core/access/resource.ts';

/** The operations that send, each with the parameter that lists its entries if it is a batch. */
const SENDS: ReadonlyMap<string, string | undefined> = new Map([
  ['SendMessage', undefined],
  ['SendMessageBatch', 'Entries'],
  ['Publish', undefined],
  ['PublishBatch', 'PublishBatchRequestEntries'],
]);

/** The request of an authenticated client. Its input has not been validated. */
export interface SendRequest extends Asked {
  readonly services: QueueContext;
  readonly senderId: string;
}

export function isSend(operation: string): boolean {
  return SENDS.has(operation);
}

/** What a request whose body was not read asked for. The Query protocol has the action in the body, and only a send has a large one. */
export function unreadOperationOf(exchange: Exchange): Pick<Asked, 'service' | 'operation'> {
  const target = exchange.header('x-amz-target');
  if (target !== undefined) return { service: 'sqs', operation: jsonRequest(target).operation };
  const { service = 'sts', operation = '' } = queryRequest(headOf(exchange), Buffer.alloc(0)) ?? {};
  if (operation !== '' || service === 'sts' || exchange.method !== 'POST') return { service, operation };
  return { service, operation: service === 'sns' ? 'Publish' : 'SendMessage' };
}

/** Reports every message of a request that failed as a whole. */
export function reportRefusedRequest(request: SendRequest, caught: unknown): void {
  const error = brokerErrorOf(caught);
  const explanation = caught instanceof AwsError ? caught.explanation : undefined;
  const explained =
    explanation === undefined ? error : new BrokerError(error.kind, `${error.message}: ${explanation}`);
  report(request, explained, entriesOf(request));
}

/** Reports the entries of a batch that failed alone. */
export function reportRefusedEntries(request: SendRequest, { Failed = [] }: BatchResult<unknown>): void {
  for (const { Id, Message } of Failed) {
    const entries = entriesOf(request).filter((entry) => entry['Id'] === Id);
    report(request, new BrokerError('invalid-argument', Message), entries);
  }
}

function report(request: SendRequest, error: BrokerError, entries: readonly Input[]): void {
  request.services.clients.clientOf(request.senderId, UNKNOWN_HOST).reportRefused(error, (): RefusedSend => {
    const [prefix, kind, typed] =
      request.service === 'sqs'
        ? [SQS_PREFIX, QUEUE_KIND, queueUsedBy(request) ?? '']
        : [SNS_PREFIX, TOPIC_KIND, topicUsedBy(request)];
    return {
      resource: prefix + (typed || UNNAMED),
      messages: entries.map((entry) => () => contentOf(entry)),
      known: () => ({
        typed,
        keys: keysOf(request.services.broker.registry.scan(kind, ''), ({ key }) => key),
        channelOf: (key) => (prefix + key) as ChannelName,
      }),
    };
  });
}

function entriesOf({ operation, input }: SendRequest): readonly Input[] {
  const parameter = SENDS.get(operation);
  if (parameter === undefined) return 'MessageBody' in input || 'Message' in input ? [input] : [];
  const entries = input[parameter];
  return Array.isArray(entries) ? entries.map(fieldsOf) : [];
}

function contentOf(entry: Input): MessageContent {
  const attributes = Object.entries(fieldsOf(entry['MessageAttributes'])).map(([name, attribute]) => {
    const { StringValue, BinaryValue } = fieldsOf(attribute);
    return [name, readString(StringValue ?? BinaryValue) ?? ''] as const;
  });
  return {
    body: Buffer.from(readString(entry['MessageBody'] ?? entry['Message']) ?? ''),
    attributes: new Map(attributes),
    readProperties: () => ({
      groupId: readString(entry['MessageGroupId']),
      MessageDeduplicationId: readString(entry['MessageDeduplicationId']),
    }),
  };
}

function fieldsOf(value: unknown): Input {
  return typeof value === 'object' && value !== null ? (value as Input) : {};
}

function readString(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}
