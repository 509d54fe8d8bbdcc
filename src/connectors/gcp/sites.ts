import type { RoutingTarget } from '../../core/ports/placement.js';
import type { RoutedService, TargetOf } from '../kit/forwarding/grpc/methods.js';
import { parseResourceName, subscriptionChannel } from './resource-names.js';

/** Where a subscription's messages are, and all that is kept in memory of it. */
export function subscriptionSite(id: string): RoutingTarget {
  return { queue: subscriptionChannel(id) };
}

const atSubscription = ({ subscription }: { readonly subscription: string }): RoutingTarget =>
  subscriptionSite(parseResourceName(subscription, 'subscriptions').id);

/** There a write is checked against the registry as it is, and the times of birth come from one clock. */
const atHome = (): RoutingTarget => 'home';

/** Where the methods of all services are served in a cluster with several partitions. Reads and Publish: where they arrive. */
const TARGETS: Readonly<Record<string, TargetOf>> = {
  acknowledge: atSubscription,
  createSnapshot: atSubscription,
  detachSubscription: atSubscription,
  modifyAckDeadline: atSubscription,
  pull: atSubscription,
  seek: atSubscription,
  streamingPull: atSubscription,

  commitSchema: atHome,
  createSchema: atHome,
  createSubscription: atHome,
  createTopic: atHome,
  deleteSchema: atHome,
  deleteSchemaRevision: atHome,
  deleteSnapshot: atHome,
  deleteSubscription: atHome,
  deleteTopic: atHome,
  modifyPushConfig: atHome,
  rollbackSchema: atHome,
  setIamPolicy: atHome,
  updateSnapshot: atHome,
  updateSubscription: atHome,
  updateTopic: atHome,
};

/** All that routing has to know of the methods. A Pull that waits is answered at a drain as on one machine: with no messages. */
export const GCP_ROUTING: Omit<RoutedService, 'definition' | 'handlers'> = {
  targets: TARGETS,
  waiting: new Set(['pull']),
  emptyAnswers: { pull: Buffer.alloc(0) },
};
