import { retried, type Operations } from '../../requests/unary.ts';
import { createTopic } from './create-topic.ts';
import { deleteTopic } from './delete-topic.ts';
import { detachSubscription } from './detach-subscription.ts';
import { getTopic } from './get-topic.ts';
import { listTopicSnapshots } from './list-topic-snapshots.ts';
import { listTopicSubscriptions } from './list-topic-subscriptions.ts';
import { listTopics } from './list-topics.ts';
import { publish } from './publish.ts';
import { updateTopic } from './update-topic.ts';

/** google.pubsub.v1.Publisher. */
export const PUBLISHER_OPERATIONS: Operations = {
  createTopic,
  getTopic,
  listTopics,
  listTopicSnapshots,
  listTopicSubscriptions,
  publish,
  deleteTopic: retried(deleteTopic),
  detachSubscription: retried(detachSubscription),
  updateTopic: retried(updateTopic),
};
