// Pub/Sub's resources for the reconciler.
import type { JsonValue } from '@bufbuild/protobuf';
import type { Authority } from '../../../core/access/authority.ts';
import { BROKER_ITSELF } from '../../../core/access/own-authority.ts';
import { retryOnConflict } from '../../../core/registry/conflicts.ts';
import { collectionKind } from '../../kit/declared/collection-kinds.ts';
import type { DeclaredKind, DeclaredResources } from '../../kit/declared/declared-kinds.ts';
import { canonicalState, fingerprint } from '../../kit/declared/states.ts';
import { linkTo, shownUrl, type ConnectorResources, type Definition } from '../../kit/resources/resources.ts';
import { brokerErrorOf } from '../errors.ts';
import { subscriptionChannel, topicChannel } from '../names/resource-names.ts';
import { removeTopic } from '../publisher/topic-deletion.ts';
import { requireAccess } from '../requests/access.ts';
import { DELETED_SCHEMA } from '../schemas/names.ts';
import type { SchemaServices } from '../schemas/revisions.ts';
import { removalOf } from '../subscriber/subscription-changes.ts';
import { SUBSCRIPTIONS, TOPICS, type ServicesOf } from './definitions.ts';
import { NOT_SETTINGS, operationsOf } from './operations.ts';
import { SCHEMA, schemaKind } from './schema-kind.ts';
import { wantedResources } from './wanted.ts';

export function declaredResources(
  resources: ConnectorResources,
  servicesOf: (client: Authority) => SchemaServices,
): DeclaredResources {
  return {
    kinds: [
      schemaKind(servicesOf),
      topicKind(resources, servicesOf),
      subscriptionKind(resources, servicesOf),
    ],
    wanted: (lists) => wantedResources(servicesOf(BROKER_ITSELF), lists),
    brokerErrorOf,
  };
}

/** A stored resource's settings, with these members of its structures replaced. */
function stateOf(
  resource: JsonValue,
  replaced: Readonly<Record<string, object | string | undefined>>,
): Definition {
  const settings = Object.entries(resource as Definition).filter(([name]) => !NOT_SETTINGS.has(name));
  const withReplacement = ([name, value]: [string, unknown]): [string, unknown] => {
    const replacement = replaced[name];
    return [
      name,
      typeof replacement === 'object' ? { ...(value as object), ...replacement } : (replacement ?? value),
    ];
  };
  return canonicalState(Object.fromEntries(settings.map(withReplacement)));
}

function topicKind(resources: ConnectorResources, servicesOf: ServicesOf): DeclaredKind {
  const { broker, catalog, config } = servicesOf(BROKER_ITSELF);
  const { projects } = catalog;
  return collectionKind(resources, 'pubsub-topic', {
    conform: operationsOf(servicesOf, TOPICS).conform,
    present({ id }) {
      const info = catalog.topic(id);
      if (info === undefined) return {};
      const name = info.resource.schemaSettings?.schema ?? DELETED_SCHEMA;
      const schema = name === DELETED_SCHEMA ? undefined : projects.linkedKey(id, name, 'schemas');
      const channel = topicChannel(id);
      return {
        state: stateOf(info.record.resource, { schemaSettings: { schema: schema ?? name } }),
        links: linkTo('target', SCHEMA, schema),
        isStore: false,
        // The log behind an alias is another protocol's, and stays.
        logs: broker.logStats(channel)?.channel === channel ? [channel] : [],
      };
    },
    async remove({ client }, id, ifEmpty) {
      const topic = projects.reachableName(config.defaultProject, 'topics', id);
      requireAccess({ client, projects }, 'deleteTopic', { topic });
      await retryOnConflict(broker, async () => {
        const info = catalog.topic(id);
        if (info !== undefined) await removeTopic(servicesOf(client), info, { ifEmpty });
      });
    },
  });
}

function subscriptionKind(resources: ConnectorResources, servicesOf: ServicesOf): DeclaredKind {
  const { broker, catalog, config } = servicesOf(BROKER_ITSELF);
  const { projects } = catalog;
  return collectionKind(resources, 'pubsub-subscription', {
    conform: operationsOf(servicesOf, SUBSCRIPTIONS).conform,
    present({ id }, { links }) {
      const info = catalog.subscription(id);
      if (info === undefined) return {};
      const { topic, deadLetterPolicy, pushConfig } = info.resource;
      const deadLetterTopic =
        links.find(({ relation }) => relation === 'dead-letter')?.id ?? deadLetterPolicy?.deadLetterTopic;
      const url = pushConfig?.pushEndpoint ?? '';
      const channel = subscriptionChannel(id);
      return {
        state: stateOf(info.record.resource, {
          topic: info.record.topicId || topic,
          deadLetterPolicy: { deadLetterTopic },
          pushConfig:
            shownUrl(url) === url ? {} : { pushEndpoint: shownUrl(url), password: fingerprint(url) },
        }),
        isStore: false,
        // The queue behind an alias is another protocol's, and stays.
        queues: broker.resolve(channel) === channel ? [channel] : [],
      };
    },
    async remove({ client }, id, ifEmpty) {
      const subscription = projects.reachableName(config.defaultProject, 'subscriptions', id);
      requireAccess({ client, projects }, 'deleteSubscription', { subscription });
      const { broker: checked } = servicesOf(client);
      await retryOnConflict(broker, async () => {
        const info = catalog.subscription(id);
        if (info === undefined) return;
        await checked.change(
          removalOf(checked, info).map((one) => (one.do === 'delete-queue' ? { ...one, ifEmpty } : one)),
        );
      });
    },
  });
}
