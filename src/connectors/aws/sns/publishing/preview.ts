import { MessageEvents } from '../../../../core/ports/observer.ts';
import { endpointName } from '../../../../transport/outgoing/post-events.ts';
import { requireNeeds } from '../../../kit/access/declarations.ts';
import type { Destination, Preview } from '../../../kit/resources/resources.ts';
import { brokerErrorOf, inProcessCall, servicesOfKey } from '../../shared/calls/in-process-call.ts';
import { ledgerChannel, queueChannel, topicArn } from '../../shared/names.ts';
import { TO_PUBLISH } from '../access.ts';
import type { Topic } from '../topics/topic-registry.ts';
import { plannedFor } from './copies.ts';
import { readPublication, type Publication } from './publication.ts';
import { publishInput } from './publish-input.ts';
import type { PublishContext } from './context.ts';
import type { AwsContext } from '../../shared/context.ts';

/** Runs the validation and fan-out of Publish without storing, counting or tracing anything. */
export function previewPublish(all: PublishContext): Preview {
  return async ({ resource: { name }, client, senderId }, message) => {
    const services = servicesOfKey(all, name);
    const topic = services.topics.find(name);
    if (topic === undefined) return [];
    try {
      const input = { TopicArn: topicArn(services.config, name) };
      requireNeeds(client, TO_PUBLISH.needs, inProcessCall(services, senderId, input));
      const publication = readPublication(
        inProcessCall(services, senderId, input),
        topic,
        publishInput(topic, message),
      );
      const destinations = destinationsOf(services, topic, publication);
      if (!isDuplicate(services, topic, publication)) return destinations;
      const reason = 'the topic has recently had a message with the same deduplication id';
      return destinations.map((one) => ({ reason, ...one }));
    } catch (caught) {
      throw brokerErrorOf(caught);
    }
  };
}

/** The reasons are those of the events that a real publish reports. */
function destinationsOf(
  services: PublishContext,
  topic: Topic,
  publication: Publication,
): readonly Destination[] {
  const missed: Destination[] = [];
  const events = new MessageEvents();
  events.attach(({ event, consumer, target, reason }) => {
    if (consumer === undefined) return;
    if (event !== 'dead-lettered') missed.push({ channel: target, endpoint: consumer, reason });
    else missed.push({ endpoint: consumer, reason: `${reason ?? ''}; it goes to the dead-letter queue` });
  });
  const quiet = {
    ...services,
    events,
    counters: { ...services.counters },
    config: { ...services.config, signQueueDeliveries: false },
  };
  const reached = plannedFor(quiet, topic, publication).map(
    ({ subscription: { key, record }, queue }): Destination => {
      const channel = queue === undefined ? undefined : queueChannel(queue);
      return { channel, endpoint: endpointName(record.endpoint), via: key };
    },
  );
  return [...reached, ...missed];
}

/** In a cluster, only the ledger's leader knows the deduplication ids. */
function isDuplicate(
  { broker, placement }: AwsContext,
  topic: Topic,
  { dedupId, groupId = '' }: Publication,
): boolean {
  if (dedupId === undefined || !placement.isHere({ queue: ledgerChannel(topic.name) })) return false;
  return broker.remembers(ledgerChannel(topic.name), topic.dedupPerGroup ? `${groupId} ${dedupId}` : dedupId);
}
