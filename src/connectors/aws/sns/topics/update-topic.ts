import { retryOnConflict } from '../../../../core/registry/conflicts.ts';
import { SNS_ERRORS } from '../../shared/errors.ts';
import type { Call } from '../../shared/calls/operation.ts';
import { AwsError } from '../../wire/error.ts';
import { archiveChanges } from '../archive/archive.ts';
import { resourceKeyOf } from '../arn.ts';
import { TOPIC_KIND, type TopicContext, type Topic, type TopicRecord } from './topic-registry.ts';

/** Updates the record of the topic that `find` returns by compare-and-set, together with its archive. */
export async function updateTopic(
  call: Call<TopicContext>,
  find: (call: Call<TopicContext>) => Topic,
  change: (topic: Topic) => TopicRecord,
): Promise<void> {
  const { broker } = call.services;
  await retryOnConflict(broker, () => {
    const topic = find(call);
    const value = change(topic);
    return broker.change([
      { do: 'put', kind: TOPIC_KIND, key: topic.name, value, expected: topic.version },
      ...archiveChanges(topic.name, topic.record.attributes, value.attributes),
    ]);
  });
}

/** The topic of a tag operation. These throw ResourceNotFound where other operations throw NotFound. */
export function taggedTopic(call: Call<TopicContext>): Topic {
  const name = resourceKeyOf(call, call.input, 'ResourceArn');
  const topic = call.services.topics.find(name);
  if (topic === undefined) throw new AwsError(SNS_ERRORS.resourceNotFound, 'Resource does not exist');
  return topic;
}
