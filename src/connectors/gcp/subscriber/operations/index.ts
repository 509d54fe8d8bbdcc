import { retried, type Operations, type StreamOperations } from '../../requests/unary.ts';
import { acknowledge } from './acknowledge.ts';
import { createSnapshot } from './create-snapshot.ts';
import { createSubscription } from './create-subscription.ts';
import { deleteSnapshot } from './delete-snapshot.ts';
import { deleteSubscription } from './delete-subscription.ts';
import { getSnapshot } from './get-snapshot.ts';
import { getSubscription } from './get-subscription.ts';
import { listSnapshots } from './list-snapshots.ts';
import { listSubscriptions } from './list-subscriptions.ts';
import { modifyAckDeadline } from './modify-ack-deadline.ts';
import { modifyPushConfig } from './modify-push-config.ts';
import { pull } from './pull.ts';
import { seek } from './seek.ts';
import { streamingPull } from './streaming-pull.ts';
import { updateSnapshot } from './update-snapshot.ts';
import { updateSubscription } from './update-subscription.ts';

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
