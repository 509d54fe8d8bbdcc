import type { Change } from '../../../../core/registry/types.ts';
import { deliveryChannel, ledgerChannel } from '../../shared/names.ts';
import { retriedOperation, type Operation } from '../../shared/calls/operation.ts';
import { scalar, structure } from '../../wire/shape.ts';
import { onTopic } from '../access.ts';
import { resourceKeyOf } from '../arn.ts';
import { archiveChanges } from '../archive/archive.ts';
import { replayChanges } from '../archive/replay-progress.ts';
import { SUBSCRIPTION_KIND, TOPIC_KIND, type Topic, type TopicContext } from './topic-registry.ts';

/** Atomically deletes a topic with its archive, its subscriptions and their pending deliveries, unless `check` throws. */
export function topicDeletion(check: (topic: Topic) => void): Operation<TopicContext> {
  return retriedOperation<TopicContext>({
    name: 'DeleteTopic',
    access: onTopic('manage', 'effects'),
    input: structure({ TopicArn: scalar }),
    output: undefined,
    async run(call) {
      const { broker, topics } = call.services;
      const name = resourceKeyOf(call, call.input, 'TopicArn');
      const topic = topics.find(name);
      if (topic === undefined) return;
      check(topic);
      // Subscribe raises the topic's version, so a subscription that is being added cannot outlive its topic.
      const changes: Change[] = [
        { do: 'remove', kind: TOPIC_KIND, key: name, expected: topic.version },
        ...archiveChanges(name, topic.record.attributes, {}),
      ];
      if (topic.fifo) changes.push({ do: 'delete-queue', channel: ledgerChannel(name) });
      for (const { key, queueName, record } of topics.subscriptionsOf(name)) {
        if (record.replay !== undefined) changes.push(...replayChanges(key, false));
        changes.push({ do: 'remove', kind: SUBSCRIPTION_KIND, key });
        if (queueName === undefined) changes.push({ do: 'delete-queue', channel: deliveryChannel(key) });
      }
      await broker.change(changes);
    },
  });
}
