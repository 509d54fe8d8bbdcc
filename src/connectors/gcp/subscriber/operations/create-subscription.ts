import { creationError, resourceExists } from '../../errors.ts';
import { runChecks } from '../../extensions.ts';
import { keepLog } from '../../publisher/log-retention.ts';
import { checkSubscription, withDefaults } from '../../registry/subscription-rules.ts';
import { checkNewSubscriptionId, parseResourceName, resourceName } from '../../names/resource-names.ts';
import { noteProject } from '../../names/project-hint.ts';
import { nameOfKey } from '../../../kit/access/namespaces.ts';
import { requireAccess } from '../../requests/access.ts';
import type { GcpServices } from '../../services.ts';
import type { Subscription } from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { requireAcceptedExport } from '../exports.ts';
import { withTopicRetention } from '../subscription-view.ts';
import { subscriptionCreation } from '../subscription-creation.ts';

/**
 * Creates a subscription and its queue. An existing queue of that name, such as another protocol's
 * behind an alias, is used unchanged. The subscription gets only what is published from now on. If
 * the request has no name, the server generates one.
 */
export async function createSubscription(
  services: GcpServices,
  request: Subscription,
): Promise<Subscription> {
  const { broker, catalog, client, config, extensions, ids } = services;
  const name = request.name === '' ? madeName(request.topic, ids.uuid()) : request.name;
  const id = catalog.projects.keyOf(name, 'subscriptions');
  checkNewSubscriptionId(name, nameOfKey(id));
  noteProject(services, name, 'subscriptions');
  // A name that the server chose has not been checked yet.
  if (request.name === '')
    requireAccess({ client, projects: catalog.projects }, 'createSubscription', { ...request, name });
  requireAcceptedExport(services, request, undefined);
  checkSubscription(request);
  const topic = catalog.requireTopic(request.topic);
  const { deadLetterPolicy } = request;
  if (deadLetterPolicy !== undefined) catalog.requireTopic(deadLetterPolicy.deadLetterTopic);
  if (catalog.subscription(id) !== undefined) {
    await services.placement.confirmed(id);
    throw resourceExists(id);
  }
  const subscription: Subscription = {
    ...withDefaults({ ...request, name }, config.defaultAckDeadlineSeconds),
    detached: false,
  };
  await runChecks(extensions.subscriptionChecks, subscription, undefined);
  const created = broker.change(subscriptionCreation(services, id, subscription, topic.id));
  await created.catch((caught: unknown) => {
    throw creationError(caught, id);
  });
  await keepLog(services, topic.id);
  return withTopicRetention(subscription, topic.resource);
}

function madeName(topic: string, uuid: string): string {
  const { project, id } = parseResourceName(topic, 'topics');
  return resourceName(project, 'subscriptions', `${id.slice(0, 200)}-${uuid}`);
}
