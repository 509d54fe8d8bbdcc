import { retried, type Operations } from '../../requests/unary.js';
import { createTopic } from './create-topic.js';
import { deleteTopic } from './delete-topic.js';
import { detachSubscription } from './detach-subscription.js';
import { getTopic } from './get-topic.js';
import { listTopicSnapshots } from './list-topic-snapshots.js';
import { listTopicSubscriptions } from './list-topic-subscriptions.js';
import { listTopics } from './list-topics.js';
import { publish } from './publish.js';
import { updateTopic } from './update-topic.js';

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
