import { creationError, precondition, resourceExists } from '../../errors.ts';
import { runChecks } from '../../extensions.ts';
import { TOPIC_KIND, topicRecord } from '../../registry/records.ts';
import { checkTopic, logRetentionMs } from '../../registry/topic-rules.ts';
import { checkNewTopicId, topicChannel } from '../../names/resource-names.ts';
import { noteProject } from '../../names/project-hint.ts';
import { nameOfKey } from '../../../kit/access/namespaces.ts';
import type { GcpServices } from '../../services.ts';
import { Topic_State, type Topic } from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { keepLog } from '../log-retention.ts';
import { topicInternalSubscriptions } from '../internal-subscriptions.ts';

/**
 * Creates a topic and its log. A log of that name that exists already, filled by other protocols or by an earlier topic,
 * is used as it is.
 */
export async function createTopic(services: GcpServices, request: Topic): Promise<Topic> {
  const { broker, catalog, clock, extensions } = services;
  const id = catalog.projects.keyOf(request.name, 'topics');
  checkNewTopicId(request.name, nameOfKey(id));
  noteProject(services, request.name, 'topics');
  checkTopic(request);
  if (catalog.topic(id) !== undefined) {
    await services.placement.confirmed(id);
    throw resourceExists(id);
  }
  if (broker.logStats(topicChannel(id))?.settings.batchFormat !== undefined)
    throw precondition(
      `'${topicChannel(id)}' is an alias of a partition, whose records would not reach subscriptions. Remove the alias first.`,
    );
  await runChecks(extensions.topicChecks, request, undefined);
  const topic: Topic = { ...request, state: Topic_State.ACTIVE };
  const createdAt = catalog.creationTimes.of(TOPIC_KIND, id, clock.now());
  const created = broker.change([
    {
      do: 'create-log',
      channel: topicChannel(id),
      settings: { retentionMs: logRetentionMs(topic, 0) },
      ifMissing: true,
    },
    { do: 'put', kind: TOPIC_KIND, key: id, value: topicRecord(topic, createdAt), expected: 0 },
    ...topicInternalSubscriptions(services, id),
  ]);
  await created.catch((caught: unknown) => {
    throw creationError(caught, id);
  });
  await keepLog(services, id);
  return topic;
}
