import { BROKER_ITSELF } from '../../../core/access/own-authority.ts';
import { withOperations, type ConnectorResources } from '../../kit/resources/resources.ts';
import { brokerErrorOf } from '../errors.ts';
import { portableWriter, readPortable } from '../messages/portable.ts';
import { publishForAdmin } from '../publisher/admin-publish.ts';
import { previewPublish } from '../publisher/preview.ts';
import { gcpResources } from '../resources.ts';
import { withRouteEndpoints } from '../../kit/resources/resource-subscription.ts';
import { SUBSCRIPTION_KIND, TOPIC_KIND } from '../registry/records.ts';
import { SUBSCRIPTIONS, TOPICS, type ServicesOf } from './definitions.ts';
import { operationsOf } from './operations.ts';

/** The resources of the running connector. `servicesOf` gives the services as one client may use them. */
export function runningResources(servicesOf: ServicesOf): ConnectorResources {
  const { broker, catalog } = servicesOf(BROKER_ITSELF);
  const running = withOperations(gcpResources(broker.registry, catalog.projects), brokerErrorOf, {
    'pubsub-topic': {
      operations: operationsOf(servicesOf, TOPICS),
      publish: (request) => publishForAdmin(servicesOf(request.client), request),
      preview: (request, message) => previewPublish(servicesOf(request.client), request, message),
    },
    'pubsub-subscription': { operations: operationsOf(servicesOf, SUBSCRIPTIONS) },
  });
  const { defaultProject } = servicesOf(BROKER_ITSELF).config;
  const reader = async () => readPortable;
  return withRouteEndpoints(running, {
    'pubsub-subscription': { registryKind: SUBSCRIPTION_KIND, reader },
    'pubsub-topic': {
      registryKind: TOPIC_KIND,
      reader,
      writer: async (request) => portableWriter(servicesOf(request.client), request),
      internalSubscription: {
        joinKind: SUBSCRIPTION_KIND,
        partsOf({ source, name }) {
          const topic = catalog.projects.reachableName(defaultProject, 'topics', source);
          // An empty policy keeps the subscription from expiring.
          const definition = { name, project: topic.split('/')[1], topic, expirationPolicy: {} };
          return { queue: { kind: 'pubsub-subscription', definition } };
        },
      },
    },
  });
}
