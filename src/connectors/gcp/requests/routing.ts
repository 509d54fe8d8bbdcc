import { ON_CONTROLLER, type RoutingTarget } from '../../../core/ports/placement.js';
import type { RoutedService, TargetOf } from '../../kit/forwarding/grpc/methods.js';
import type { Projects } from '../names/projects.js';
import { subscriptionChannel } from '../names/resource-names.js';

/** The partition that stores a subscription's messages. Its leader holds the subscription's in-memory state. */
export function subscriptionTarget(id: string): RoutingTarget {
  return { queue: subscriptionChannel(id) };
}

/** These methods run on the leader of their subscription. */
const AT_SUBSCRIPTION = [
  'acknowledge',
  'createSnapshot',
  'detachSubscription',
  'modifyAckDeadline',
  'pull',
  'seek',
  'streamingPull',
];

/** On the controller, a write is checked against the current registry, and creation times come from one clock. */
const AT_CONTROLLER = [
  'commitSchema',
  'createSchema',
  'createSubscription',
  'createTopic',
  'deleteSchema',
  'deleteSchemaRevision',
  'deleteSnapshot',
  'deleteSubscription',
  'deleteTopic',
  'modifyPushConfig',
  'rollbackSchema',
  'setIamPolicy',
  'updateSnapshot',
  'updateSubscription',
  'updateTopic',
];

/** Where each method runs in a cluster. Reads and Publish run on the node that receives them. */
export function gcpRouting(projects: Projects): Omit<RoutedService, 'definition' | 'handlers'> {
  const atSubscription = ({ subscription }: { readonly subscription: string }): RoutingTarget =>
    subscriptionTarget(projects.keyOf(subscription, 'subscriptions'));
  const targets: Record<string, TargetOf> = {};
  for (const method of AT_SUBSCRIPTION) targets[method] = atSubscription;
  for (const method of AT_CONTROLLER) targets[method] = () => ON_CONTROLLER;
  // As on a single node, a drain answers a waiting Pull with no messages.
  return { targets, waiting: new Set(['pull']), emptyAnswers: { pull: Buffer.alloc(0) } };
}
