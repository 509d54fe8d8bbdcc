import type { Change } from '../../../../core/registry/types.ts';
import { SNS_ERRORS } from '../../shared/errors.ts';
import { deliveryChannel, ledgerChannel } from '../../shared/names.ts';
import { retriedOperation } from '../../shared/calls/operation.ts';
import { AwsError } from '../../wire/error.ts';
import { scalar, structure } from '../../wire/shape.ts';
import { onTopic } from '../access.ts';
import { resourceKeyOf } from '../arn.ts';
import { replayChanges } from '../archive/replay-progress.ts';
import { SUBSCRIPTION_KIND, TOPIC_KIND, type TopicContext } from '../topics/topic-registry.ts';

/**
 * DeleteTopic: atomically deletes the topic, its subscriptions and their pending deliveries. Deleting a
 * missing topic succeeds. A topic's ArchivePolicy must be removed first.
 */
export const deleteTopic = retriedOperation<TopicContext>({
  name: 'DeleteTopic',
  access: onTopic('manage', 'effects'),
  input: structure({ TopicArn: scalar }),
  output: undefined,
  async run(call) {
    const { broker, topics } = call.services;
    const name = resourceKeyOf(call, call.input, 'TopicArn');
    const topic = topics.find(name);
    if (topic === undefined) return;
    if (topic.archives) {
      throw new AwsError(
        SNS_ERRORS.invalidState,
        'Invalid state: Cannot delete a topic with an ArchivePolicy',
      );
    }
    // Subscribe raises the topic's version, so a subscription that is being added cannot outlive its topic.
    const changes: Change[] = [{ do: 'remove', kind: TOPIC_KIND, key: name, expected: topic.version }];
    if (topic.fifo) changes.push({ do: 'delete-queue', channel: ledgerChannel(name) });
    for (const { key, queueName, record } of topics.subscriptionsOf(name)) {
      if (record.replay !== undefined) changes.push(...replayChanges(key, false));
      changes.push({ do: 'remove', kind: SUBSCRIPTION_KIND, key });
      if (queueName === undefined) changes.push({ do: 'delete-queue', channel: deliveryChannel(key) });
    }
    await broker.change(changes);
  },
});
