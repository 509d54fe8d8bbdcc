import type { Site } from '../../core/ports/placement.js';
import type { RoutedService, SiteOf } from '../kit/routed-calls/methods.js';
import { parseResourceName, subscriptionChannel } from './resource-names.js';

/** Where a subscription's messages are, and all that is kept in memory of it. */
export function subscriptionSite(id: string): Site {
  return { queue: subscriptionChannel(id) };
}

const atSubscription = ({ subscription }: { readonly subscription: string }): Site =>
  subscriptionSite(parseResourceName(subscription, 'subscriptions').id);

/** There a write is checked against the registry as it is, and the times of birth come from one clock. */
const atHome = (): Site => 'home';

/** Where the methods of all services are served in a cluster with several partitions. Reads and Publish: where they arrive. */
const SITES: Readonly<Record<string, SiteOf>> = {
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
  sites: SITES,
  waiting: new Set(['pull']),
  emptyAnswers: { pull: Buffer.alloc(0) },
};
