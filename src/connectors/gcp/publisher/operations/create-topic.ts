import { creationError, precondition, resourceExists } from '../../errors.js';
import { runChecks } from '../../extensions.js';
import { TOPIC_KIND, topicRecord } from '../../registry/records.js';
import { checkTopic, logRetentionMs } from '../../registry/topic-rules.js';
import { checkNewTopicId, topicChannel } from '../../names/resource-names.js';
import { noteProject } from '../../names/project-hint.js';
import { nameOfKey } from '../../../kit/access/namespaces.js';
import type { GcpServices } from '../../services.js';
import { Topic_State, type Topic } from '../../wire/gen/google/pubsub/v1/pubsub_pb.js';
import { keepLog } from '../log-retention.js';
import { topicInternalSubscriptions } from '../internal-subscriptions.js';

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
