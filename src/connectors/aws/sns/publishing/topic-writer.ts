import { BrokerError } from '../../../../core/errors.ts';
import type { Copies, PortableWriter, ReachedQueue, WriterRequest } from '../../../kit/portable/writer.ts';
import type { Call } from '../../shared/calls/operation.ts';
import { inProcessCall, servicesOfKey } from '../../shared/calls/in-process-call.ts';
import { plannedFor } from './copies.ts';
import { copiesOf } from './fan-out.ts';
import { isSubject, readPublication, type Publication } from './publication.ts';
import type { Topic } from '../topics/topic-registry.ts';
import { attributesInput, decodeBody, groupIdOf, requireBody, RULES } from '../../messages/portable/input.ts';
import { hasLengthLimit } from '../../../../core/queue-state.ts';
import { isInternalSubscriptionName } from '../../../../core/channel-name.ts';
import { MessageEvents } from '../../../../core/ports/observer.ts';
import { queueChannel } from '../../shared/names.ts';
import { sequenceNumber } from '../../sqs/messages/sequence-number.ts';
import { deliverAtLeader, type ForwardingContext } from './fifo-forwarding.ts';
import type { PublishContext } from './context.ts';

/** The most copies that one publish to a FIFO topic stores. */
const FIFO_COPIES_MAX = 1_000;

/** Makes the checks and the fan-out of Publish. */
export async function topicWriter(
  services: ForwardingContext,
  { resource, senderId }: WriterRequest,
): Promise<PortableWriter> {
  if (services.config.signQueueDeliveries) await services.signing.ready();
  const topic = services.topics.find(resource.name);
  if (topic === undefined) throw new BrokerError('not-found', `SNS topic '${resource.name}' does not exist.`);
  const call = inProcessCall(servicesOfKey(services, resource.name), senderId, {});
  const publish = topic.fifo
    ? inOrder(call, topic)
    : (one: Publication) => copiesOf(call.services, topic, one);
  const queuesOf = queueFinder(call.services, topic);
  return {
    ...RULES,
    needsKey: topic.fifo,
    holds: (name, value) => name === 'trace-context' || (name === 'subject' && isSubject(value)),
    prepare(message, { note, moveId, isMove }) {
      requireBody(message);
      const checked = readPublication(call, topic, {
        Message: decodeBody(message),
        Subject: message.properties.subject,
        MessageAttributes: attributesInput(message),
        MessageGroupId: groupIdOf(message),
        MessageDeduplicationId: topic.fifo ? moveId() : undefined,
      });
      const publication = { ...checked, note, isMove, traceHeader: message.properties['trace-context'] };
      return {
        id: publication.messageId,
        queues: queuesOf(publication),
        publish: () => publish(publication),
      };
    },
  };
}

/** Planning the copies twice is costly, so it is done only if a subscribed queue has a length limit, which takes an alias. */
function queueFinder(
  services: PublishContext,
  topic: Topic,
): (publication: Publication) => readonly ReachedQueue[] {
  const hasLimit = [...services.topics.subscriptionsOf(topic.name)].some(
    ({ queueName }) =>
      queueName !== undefined &&
      !isInternalSubscriptionName(queueName) &&
      hasLengthLimit(services.broker, queueChannel(queueName)),
  );
  if (!hasLimit) return () => [];
  const quiet = { ...services, events: new MessageEvents(), counters: { ...services.counters } };
  // The number is part of the envelope, and always has the same length.
  const numbered = topic.fifo ? { sequenceNumber: sequenceNumber(topic.record.createdAt, 1) } : {};
  return (publication) =>
    plannedFor(quiet, topic, { ...publication, ...numbered }).flatMap(({ queue, bytes = 0 }) =>
      queue === undefined ? [] : { channel: queueChannel(queue), bytes },
    );
}

/** A FIFO topic numbers its messages in its ledger's partition, so it stores them itself. Its deduplication drops a repeat. */
function inOrder(call: Call<ForwardingContext>, topic: Topic): (publication: Publication) => Copies {
  const subscriptions = [...call.services.topics.subscriptionsOf(topic.name)].length;
  const step = Math.ceil(FIFO_COPIES_MAX / (subscriptions + 1));
  const waiting: Publication[] = [];
  let ready: Promise<void> | undefined;
  const flush = async (): Promise<void> => {
    ready = undefined;
    while (waiting.length > 0) await deliverAtLeader(call, topic, waiting.splice(0, step));
  };
  return (publication) => {
    waiting.push(publication);
    return { ready: (ready ??= Promise.resolve().then(flush)) };
  };
}
