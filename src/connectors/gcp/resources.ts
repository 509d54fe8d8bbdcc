import type { RegistryView } from '../../core/registry/types.ts';
import {
  linkIndex,
  linkTo,
  registryCollection,
  shownUrl,
  type ConnectorResources,
  type Definition,
  type LinkIndexes,
  type Resource,
  type ResourceRouting,
} from '../kit/resources/resources.ts';
import { PUBSUB_SUBSCRIPTION, PUBSUB_TOPIC } from './declared/kinds.ts';
import { pubsubFormat } from './messages/message-format.ts';
import type { Projects } from './names/projects.ts';
import { pushRunAsUser } from './push/push-owner.ts';
import {
  SUBSCRIPTION_KIND,
  TOPIC_KIND,
  type SubscriptionRecord,
  type TopicRecord,
} from './registry/records.ts';
import { DELETED_TOPIC, subscriptionChannel, topicChannel } from './names/resource-names.ts';
import { schemaDecoder } from './schemas/body-decoder.ts';
import type { ChannelAddress } from '../kit/resources/addresses.ts';

/** The fields of a stored subscription that say where its messages go. */
interface Delivery {
  readonly filter?: string;
  readonly pushConfig?: { readonly pushEndpoint?: string };
  readonly deadLetterPolicy?: { readonly deadLetterTopic?: string };
}

const PATH = /^(?:\/\/pubsub\.googleapis\.com\/)?projects\/([^/]+)\/(topics|subscriptions)\/([^/]+)$/;

const SUBSCRIPTION_LINKS: LinkIndexes = {
  source: linkIndex<SubscriptionRecord>(SUBSCRIPTION_KIND, ({ topicId }) => topicId),
  'dead-letter': linkIndex<SubscriptionRecord>(SUBSCRIPTION_KIND, ({ resource }) =>
    (resource as Delivery).deadLetterPolicy?.deadLetterTopic?.split('/').pop(),
  ),
};

/** The Pub/Sub topics and subscriptions in the registry. Their definitions are the resources of the REST API. */
export function gcpResources(registry: RegistryView, projects: Projects): ConnectorResources {
  const topics = registryCollection(registry, TOPIC_KIND, topic);
  const subscriptions = registryCollection<SubscriptionRecord>(
    registry,
    SUBSCRIPTION_KIND,
    (id, record) => subscription(projects, id, record),
    SUBSCRIPTION_LINKS,
  );
  return {
    collections: [
      { kind: 'pubsub-topic', description: PUBSUB_TOPIC, ...topics },
      {
        kind: 'pubsub-subscription',
        description: PUBSUB_SUBSCRIPTION,
        format: pubsubFormat(projects),
        ...subscriptions,
      },
    ],
    decoders: [schemaDecoder(registry)],
    readAddress: (text) => readAddress(projects, text),
    find(channel) {
      const [, isSubscription, id] = /^gcp\.(sub\.)?(.+)$/.exec(channel) ?? [];
      return id === undefined ? undefined : (isSubscription === undefined ? topics : subscriptions).get(id);
    },
  };
}

function topic(id: string, { resource }: TopicRecord): Resource {
  return {
    kind: 'pubsub-topic',
    id,
    type: 'Pub/Sub topic',
    name: id,
    channel: topicChannel(id),
    role: 'topic',
    usesLog: true,
    describe: () => ({ definition: resource as Definition, links: [] }),
  };
}

function subscription(projects: Projects, id: string, record: SubscriptionRecord): Resource {
  const { resource, topicId } = record;
  const definition = resource as Delivery & Definition;
  const routing = (): ResourceRouting => {
    const deadLetterTopic = definition.deadLetterPolicy?.deadLetterTopic ?? DELETED_TOPIC;
    const url = definition.pushConfig?.pushEndpoint ?? '';
    return {
      links: [
        ...linkTo('source', 'pubsub-topic', topicId === '' ? undefined : topicId),
        ...linkTo(
          'dead-letter',
          'pubsub-topic',
          deadLetterTopic === DELETED_TOPIC ? undefined : projects.linkedKey(id, deadLetterTopic, 'topics'),
        ),
      ],
      filter: definition.filter,
      endpoints: url === '' ? [] : [{ kind: 'endpoint', name: shownUrl(url), relation: 'push' }],
    };
  };
  return {
    kind: 'pubsub-subscription',
    id,
    type: 'Pub/Sub subscription',
    name: id,
    channel: subscriptionChannel(id),
    role: 'queue',
    usesLog: false,
    queueDeletion: 'Delete it with DeleteSubscription from a Pub/Sub client.',
    runAsUser: () => pushRunAsUser(id, record),
    routing,
    describe: () => ({ definition, links: routing().links }),
  };
}

/** Reads the full name of a topic or a subscription. */
function readAddress(projects: Projects, text: string): ChannelAddress | undefined {
  const [, project = '', collection, id = ''] = PATH.exec(text) ?? [];
  if (collection !== 'topics' && collection !== 'subscriptions') return undefined;
  const prefix = collection === 'topics' ? 'gcp.' : 'gcp.sub.';
  return { channel: prefix + projects.keyIn(project, collection, id) };
}
