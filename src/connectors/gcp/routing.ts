import type { RoutingTarget } from '../../core/ports/placement.js';
import type { RoutedService, TargetOf } from '../kit/forwarding/grpc/methods.js';
import { parseResourceName, subscriptionChannel } from './resource-names.js';

/** The partition that stores a subscription's messages. Its leader holds the subscription's in-memory state. */
export function subscriptionTarget(id: string): RoutingTarget {
  return { queue: subscriptionChannel(id) };
}

const atSubscription = ({ subscription }: { readonly subscription: string }): RoutingTarget =>
  subscriptionTarget(parseResourceName(subscription, 'subscriptions').id);

/** On the controller, a write is checked against the current registry, and creation times come from one clock. */
const atController = (): RoutingTarget => 'home';

/** The routing target of each method in a cluster. Reads and Publish run on the node that receives them. */
const TARGETS: Readonly<Record<string, TargetOf>> = {
  acknowledge: atSubscription,
  createSnapshot: atSubscription,
  detachSubscription: atSubscription,
  modifyAckDeadline: atSubscription,
  pull: atSubscription,
  seek: atSubscription,
  streamingPull: atSubscription,

  commitSchema: atController,
  createSchema: atController,
  createSubscription: atController,
  createTopic: atController,
  deleteSchema: atController,
  deleteSchemaRevision: atController,
  deleteSnapshot: atController,
  deleteSubscription: atController,
  deleteTopic: atController,
  modifyPushConfig: atController,
  rollbackSchema: atController,
  setIamPolicy: atController,
  updateSnapshot: atController,
  updateSubscription: atController,
  updateTopic: atController,
};

/** As on a single node, a drain answers a waiting Pull with no messages. */
export const GCP_ROUTING: Omit<RoutedService, 'definition' | 'handlers'> = {
  targets: TARGETS,
  waiting: new Set(['pull']),
  emptyAnswers: { pull: Buffer.alloc(0) },
};
