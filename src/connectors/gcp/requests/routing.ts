import { ON_CONTROLLER, type RoutingTarget } from '../../../core/ports/placement.ts';
import type { RoutedService, TargetOf } from '../../kit/forwarding/grpc/methods.ts';
import { subscriptionChannel } from '../names/resource-names.ts';
import type { Catalog } from '../registry/catalog.ts';
import { openingRequest } from '../wire/streaming-pull.ts';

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

/** Running these twice is harmless. What a lost Pull has leased is delivered again after its deadline. */
const REPEATABLE = new Set(['acknowledge', 'modifyAckDeadline', 'pull', 'seek']);

const ON_LEASES = new Set(['acknowledge', 'modifyAckDeadline']);

/** On the controller, a write is checked against the current registry, and creation times come from one clock. */
const AT_CONTROLLER = [
  'commitSchema',
  'createSchema',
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
export function gcpRouting(catalog: Catalog): Omit<RoutedService, 'definition' | 'handlers'> {
  const { projects } = catalog;
  const atSubscription = ({ subscription }: { readonly subscription: string }): RoutingTarget =>
    subscriptionTarget(projects.keyOf(subscription, 'subscriptions'));
  const targets: Record<string, TargetOf> = {};
  for (const method of AT_SUBSCRIPTION) targets[method] = atSubscription;
  for (const method of AT_CONTROLLER) targets[method] = () => ON_CONTROLLER;
  // Many clients create a resource before each use, and go on at ALREADY_EXISTS. Any node can say that.
  const creation =
    (find: (name: string) => unknown) =>
    ({ name }: { readonly name: string }): RoutingTarget | undefined =>
      name !== '' && find(name) !== undefined ? undefined : ON_CONTROLLER;
  targets['createTopic'] = creation((name) => catalog.topic(projects.keyOf(name, 'topics')));
  targets['createSubscription'] = creation((name) =>
    catalog.subscription(projects.keyOf(name, 'subscriptions')),
  );
  // As on a single node, a drain answers a waiting Pull with no messages.
  return {
    targets,
    repeatable: REPEATABLE,
    onLeases: ON_LEASES,
    waiting: new Set(['pull']),
    following: { streamingPull: openingRequest },
    emptyAnswers: { pull: Buffer.alloc(0) },
  };
}
