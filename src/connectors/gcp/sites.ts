import type { Site } from '../../core/ports/placement.js';
import type { SiteOf } from '../kit/routed-calls/methods.js';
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
export const GCP_SITES: Readonly<Record<string, SiteOf>> = {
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

export const WAITING_METHODS: ReadonlySet<string> = new Set(['pull']);
