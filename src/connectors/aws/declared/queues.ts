import { isUtf8 } from 'node:buffer';
import { BrokerError, invalidArgument } from '../../../core/errors.ts';
import { attributeTags } from '../../kit/portable/message.ts';
import { publishEach, type AdminMessage, type ResourceCollection } from '../../kit/resources/resources.ts';
import { queueDoesNotExist } from '../shared/errors.ts';
import { attributesInput, decodeBody } from '../messages/portable/input.ts';
import { SYSTEM_TAGS } from '../sqs/messages/message-tags.ts';
import { checkMessage } from '../sqs/messages/outgoing-message.ts';
import {
  brokerErrorOf,
  inProcessCall,
  runnerOf,
  servicesOfKey,
  type Run,
} from '../shared/calls/in-process-call.ts';
import type { Input } from '../shared/calls/input.ts';
import { FIFO_SUFFIX } from '../shared/names.ts';
import { nameOfKey } from '../../kit/access/namespaces.ts';
import { keyOf } from '../shared/namespaces.ts';
import { createQueue } from '../sqs/operations/create-queue.ts';
import { queueDeletion } from '../sqs/queues/queue-deletion.ts';
import { checkAttributes, effectiveAttribute } from '../sqs/queues/queue-attributes.ts';
import { sendMessage } from '../sqs/operations/send-message.ts';
import { setQueueAttributes } from '../sqs/operations/set-queue-attributes.ts';
import { tagQueue } from '../sqs/operations/tag-queue.ts';
import { untagQueue } from '../sqs/operations/untag-queue.ts';
import { deadLetterQueueOf } from '../sqs/redrive/redrive-policy.ts';
import { declaredQueue, type DeclaredQueue } from '../config/sqs-sns-schema.ts';
import type { AwsConfig } from '../config/config.ts';
import type { QueueContext } from '../sqs/queues/queue-registry.ts';
import type { ConformingOperations } from '../shared/calls/conforming.ts';
import { replaceQueue } from '../sqs/queues/replace-queue.ts';
import { withArns } from './short-names.ts';

/** Creates, updates and deletes SQS queues through the SQS operations. */
export function queueOperations(services: QueueContext): ConformingOperations<DeclaredQueue> {
  const { config } = services;
  const runIn = (key: string): Run<QueueContext> => runnerOf(servicesOfKey(services, key), 'sqs');
  const idOf = (queue: DeclaredQueue): string => keyOf(config, queue.name, queue);
  return {
    schema: declaredQueue,
    keyFields: ['name', 'region', 'accountId'],
    idOf,
    create: (actor, queue) =>
      runIn(idOf(queue))(actor, createQueue, {
        QueueName: queue.name,
        Attributes: attributesOf(config, idOf(queue), queue),
        tags: queue.tags,
      }),
    async update(actor, id, queue, cleared) {
      const run = runIn(id);
      const QueueUrl = nameOfKey(id);
      const current = services.queues.find(id);
      if (current === undefined) throw queueDoesNotExist();
      const { record, fifo } = current;
      const listed = checkAttributes(new Map(Object.entries(attributesOf(config, id, queue))), fifo);
      if (deadLetterQueueOf({ name: id, record: { ...record, attributes: policyIn(listed) } }) === id)
        throw invalidArgument(
          `The SQS queue '${id}' cannot be its own dead-letter queue. Choose another queue.`,
        );
      if (cleared.has('deadLetter', 'maxReceiveCount') && !cleared.has('deadLetter', 'queue'))
        throw invalidArgument('A dead-letter queue needs maxReceiveCount. To have none, clear deadLetter.');
      const dropsPolicy = cleared.has('deadLetter') || cleared.has('deadLetter', 'queue');
      const defaults = [...cleared.namesIn('attributes'), ...(dropsPolicy ? ['RedrivePolicy'] : [])].map(
        (key) => [key, effectiveAttribute({}, key, fifo) ?? ''] as const,
      );
      const wanted = new Map([...defaults, ...listed]);
      const differing = [...wanted].filter(
        ([key, value]) => (effectiveAttribute(record.attributes, key, fifo) ?? '') !== value,
      );
      if (differing.length > 0)
        await run(actor, setQueueAttributes, { QueueUrl, Attributes: Object.fromEntries(differing) });
      const TagKeys = cleared.namesIn('tags');
      if (TagKeys.length > 0) await run(actor, untagQueue, { QueueUrl, TagKeys });
      if (Object.entries(queue.tags).some(([key, value]) => record.tags[key] !== value))
        await run(actor, tagQueue, { QueueUrl, Tags: queue.tags });
    },
    conform: (actor, id, queue) =>
      runIn(id)(actor, replaceQueue, {
        QueueUrl: nameOfKey(id),
        Attributes: attributesOf(config, id, queue),
        Tags: queue.tags,
      }),
    delete: (actor, { id }, ifEmpty = false) =>
      runIn(id)(actor, queueDeletion(ifEmpty), { QueueUrl: nameOfKey(id) }),
  };
}

function policyIn(attributes: ReadonlyMap<string, string>): Record<string, string> {
  const policy = attributes.get('RedrivePolicy') ?? '';
  return policy === '' ? {} : { RedrivePolicy: policy };
}

/** Sends to SQS queues through SendMessage. */
export function queueSending(
  services: QueueContext,
): Pick<ResourceCollection, 'publish' | 'preview' | 'takesDelay'> {
  return {
    takesDelay: true,
    preview: async ({ resource: { id, channel }, senderId }, message) => {
      try {
        const queue = services.queues.find(id);
        if (queue === undefined) throw queueDoesNotExist();
        const input = inputFor(services, { id, senderId }, message);
        const { dedupId } = checkMessage(inProcessCall(services, senderId, input), queue, input).place;
        // In a cluster, only the queue's leader knows the deduplication ids.
        const isKnown = dedupId !== undefined && services.placement.isHere({ queue: channel });
        const reason = 'the queue has recently had a message with the same deduplication id';
        return [isKnown && services.broker.remembers(channel, dedupId) ? { channel, reason } : { channel }];
      } catch (caught) {
        throw brokerErrorOf(caught);
      }
    },
    publish: ({ resource, messages, ...actor }) =>
      publishEach(
        messages,
        async (message) => {
          const input = {
            QueueUrl: nameOfKey(resource.id),
            ...inputFor(services, { id: resource.id, senderId: actor.senderId }, message),
          };
          const sent = await runnerOf(servicesOfKey(services, resource.id), 'sqs')(actor, sendMessage, input);
          return (sent as { readonly MessageId: string }).MessageId;
        },
        brokerErrorOf,
      ),
  };
}

function attributesOf(
  config: AwsConfig,
  key: string,
  { name, attributes, deadLetter }: DeclaredQueue,
): Record<string, string> {
  const all = { ...attributes };
  if (name.endsWith(FIFO_SUFFIX)) all['FifoQueue'] ??= 'true';
  if (deadLetter !== undefined) {
    all['RedrivePolicy'] ??= JSON.stringify({
      deadLetterTargetArn: deadLetter.queue,
      maxReceiveCount: deadLetter.maxReceiveCount,
    });
  }
  return withArns({ config, service: 'sqs', key }, all);
}

/** A saved message keeps its deduplication id, unless the queue could then drop it as a duplicate of itself. */
function inputFor(
  services: QueueContext,
  { id, senderId }: { readonly id: string; readonly senderId: string },
  message: AdminMessage,
): Input {
  const input = sendInput(message);
  const queue = services.queues.find(id);
  if (queue?.fifo !== true) return input;
  if (message.saved === undefined) return input;
  const fresh = { ...input, MessageDeduplicationId: message.deduplicationId ?? services.ids.uuid() };
  const savedId = message.saved.properties['MessageDeduplicationId'];
  // In a cluster, only the queue's leader knows the deduplication ids.
  if (savedId === undefined || !services.placement.isHere({ queue: queue.channel })) return fresh;
  const kept = { ...input, MessageDeduplicationId: savedId };
  const { dedupId = savedId } = checkMessage(inProcessCall(services, senderId, kept), queue, kept).place;
  return services.broker.remembers(queue.channel, dedupId) ? fresh : kept;
}

function sendInput(message: AdminMessage): Input {
  const { body, groupId, deduplicationId, delayMs, saved } = message;
  const { metadata = '' } = message.properties;
  const tags = attributeTags(message.attributes);
  const traceHeader =
    message.fields?.['AWSTraceHeader'] ??
    (saved && (saved.properties['AWSTraceHeader'] ?? tags.get(SYSTEM_TAGS.traceHeader)));
  if (!isUtf8(body) || metadata !== '')
    throw new BrokerError('invalid-argument', 'An SQS message has a body of UTF-8 text, and no metadata.');
  return {
    MessageBody: decodeBody(message),
    MessageAttributes: attributesInput(message),
    MessageSystemAttributes:
      traceHeader === undefined
        ? undefined
        : { AWSTraceHeader: { DataType: 'String', StringValue: traceHeader } },
    MessageGroupId: groupId ?? (saved && tags.get(SYSTEM_TAGS.groupId)),
    MessageDeduplicationId: deduplicationId,
    DelaySeconds: delayMs === undefined ? undefined : Math.ceil(delayMs / 1000),
  };
}
