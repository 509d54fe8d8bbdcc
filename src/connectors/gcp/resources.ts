import type { RegistryView } from '../../core/registry/types.ts';
import {
  linkIndex,
  linkTo,
  registryCollection,
  shownUrl,
  type ConnectorResources,
  type Definition,
  type LinkIndexes,
  type Onward,
  type Resource,
  type ResourceLink,
  type ResourceRouting,
} from '../kit/resources/resources.ts';
import { nameOfKey } from '../kit/access/namespaces.ts';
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
  readonly detached?: boolean;
  readonly pushConfig?: { readonly pushEndpoint?: string };
  readonly deadLetterPolicy?: { readonly deadLetterTopic?: string };
}

const PATH = /^(?:\/\/pubsub\.googleapis\.com\/)?projects\/([^/]+)\/(topics|subscriptions)\/([^/]+)$/;

const BY_TOPIC = linkIndex<SubscriptionRecord>(SUBSCRIPTION_KIND, ({ topicId }) => topicId);
const SUBSCRIPTION_LINKS: LinkIndexes = {
  source: BY_TOPIC,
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
    (id, record) => subscription({ registry, projects }, id, record),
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

/** Pub/Sub forgets the name of a deleted topic. Each link gets a node of its own, because they need not have meant the same topic. */
function linkToDeleted(relation: 'source' | 'dead-letter', subscriptionId: string): ResourceLink {
  return {
    relation,
    kind: 'pubsub-topic',
    id: `${DELETED_TOPIC}/${relation}/${subscriptionId}`,
    missingName: DELETED_TOPIC,
  };
}

function deadLettersOnward(registry: RegistryView, topicId: string): Onward | undefined {
  for (const { value } of registry.scanGroup<SubscriptionRecord>(BY_TOPIC, nameOfKey(topicId)))
    if (value.topicId === topicId && (value.resource as Delivery).detached !== true) return undefined;
  return { obstacle: `the topic '${topicId}' has no subscription` };
}

function subscription(
  { registry, projects }: { readonly registry: RegistryView; readonly projects: Projects },
  id: string,
  record: SubscriptionRecord,
): Resource {
  const { resource, topicId } = record;
  const definition = resource as Delivery & Definition;
  const routing = (): ResourceRouting => {
    const named = definition.deadLetterPolicy?.deadLetterTopic;
    const deadLetterTopic =
      named === undefined || named === DELETED_TOPIC ? undefined : projects.linkedKey(id, named, 'topics');
    const url = definition.pushConfig?.pushEndpoint ?? '';
    return {
      links: [
        ...(topicId === '' ? [linkToDeleted('source', id)] : linkTo('source', 'pubsub-topic', topicId)),
        ...(named === DELETED_TOPIC
          ? [linkToDeleted('dead-letter', id)]
          : linkTo('dead-letter', 'pubsub-topic', deadLetterTopic)),
      ],
      inactive: definition.detached === true ? 'detached' : undefined,
      onward: () =>
        deadLetterTopic === undefined ? undefined : deadLettersOnward(registry, deadLetterTopic),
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
    describe: () => ({
      definition,
      links: routing().links.filter(({ missingName }) => missingName === undefined),
    }),
  };
}

/** Reads the full name of a topic or a subscription. */
function readAddress(projects: Projects, text: string): ChannelAddress | undefined {
  const [, project = '', collection, id = ''] = PATH.exec(text) ?? [];
  if (collection !== 'topics' && collection !== 'subscriptions') return undefined;
  const prefix = collection === 'topics' ? 'gcp.' : 'gcp.sub.';
  return { channel: prefix + projects.keyIn(project, collection, id) };
}
