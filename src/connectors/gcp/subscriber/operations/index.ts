import { retried, type Operations, type StreamOperations } from '../../requests/unary.js';
import { acknowledge } from './acknowledge.js';
import { createSnapshot } from './create-snapshot.js';
import { createSubscription } from './create-subscription.js';
import { deleteSnapshot } from './delete-snapshot.js';
import { deleteSubscription } from './delete-subscription.js';
import { getSnapshot } from './get-snapshot.js';
import { getSubscription } from './get-subscription.js';
import { listSnapshots } from './list-snapshots.js';
import { listSubscriptions } from './list-subscriptions.js';
import { modifyAckDeadline } from './modify-ack-deadline.js';
import { modifyPushConfig } from './modify-push-config.js';
import { pull } from './pull.js';
import { seek } from './seek.js';
import { streamingPull } from './streaming-pull.js';
import { updateSnapshot } from './update-snapshot.js';
import { updateSubscription } from './update-subscription.js';

/** google.pubsub.v1.Subscriber: the unary methods. */
export const SUBSCRIBER_OPERATIONS: Operations = {
  acknowledge,
  createSubscription,
  getSnapshot,
  getSubscription,
  listSnapshots,
  listSubscriptions,
  modifyAckDeadline,
  pull,
  seek,
  createSnapshot: retried(createSnapshot),
  deleteSnapshot: retried(deleteSnapshot),
  deleteSubscription: retried(deleteSubscription),
  modifyPushConfig: retried(modifyPushConfig),
  updateSnapshot: retried(updateSnapshot),
  updateSubscription: retried(updateSubscription),
};

/** google.pubsub.v1.Subscriber: the streaming methods. */
export const SUBSCRIBER_STREAMS: StreamOperations = { streamingPull };
