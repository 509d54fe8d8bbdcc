/** The resources as the admin API reads them. Sessions and shared subscriptions come from the store, and topics from the running connector. */
import { isUtf8 } from 'node:buffer';
import { bufferOf } from '../../../base/bytes.ts';
import { nameOf } from '../../../core/access/principal.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type {
  ConnectorResources,
  Resource,
  ResourceCollection,
  ResourceLink,
} from '../../kit/resources/resources.ts';
import { NEVER } from '../config.ts';
import { readPortable } from '../messages/portable.ts';
import { attributesOf, FORMAT } from '../messages/view.ts';
import type { Services } from '../services.ts';
import type { SessionRecord } from '../sessions/session.ts';
import type { ShareRecord } from '../sessions/shares.ts';
import { recordsWith } from '../store/queues.ts';
import type { RetainedMessage } from '../store/retained.ts';
import {
  filterProblem,
  hasWildcards,
  parseFilter,
  parseSubscription,
  sharedFilter,
  textProblem,
} from '../topics/filters.ts';
import {
  INBOX_CHANNEL,
  keyOf,
  QUEUE_KIND,
  SESSION_PREFIX,
  sessionChannel,
  SHARE_PREFIX,
  shareChannel,
  STATE_CHANNEL,
  INTERNAL_SUBSCRIPTION_PREFIX,
  topicChannel,
  topicOfChannel,
} from '../topics/names.ts';
import { readForwarded } from '../wire/properties.ts';
import { DESCRIPTIONS, RETAINED, SESSION, SHARE, shareIdOf, TOPIC } from './kinds.ts';
import { nameProblem, sessionIdOf, sharedSubscriptionIdOf } from './route-names.ts';
import { readAddress } from '../topics/addresses.ts';

type Kind = keyof typeof DESCRIPTIONS;

function basicsOf(kind: Kind, id: string, channel: ChannelName) {
  const { type, role } = DESCRIPTIONS[kind];
  return { kind, id, name: id, channel, type, role, usesLog: false };
}

const reader = async () => readPortable;

/** A topic or a filter. In the topology, a topic leads to the filters with wildcards that match it. */
function topicResource(name: string, services: Services | undefined): Resource {
  const links = (): readonly ResourceLink[] =>
    (hasWildcards(name) ? [] : (services?.parts.tree.match(name) ?? [])).flatMap(({ filter }) =>
      filter === name ? [] : [{ relation: 'target', kind: TOPIC, id: filter } as const],
    );
  return {
    ...basicsOf(TOPIC, name, topicChannel(name)),
    isImplicit: true,
    subscriptionCount: () => countSubscriptions(name, services),
    ...(hasWildcards(name) && { type: 'MQTT topic filter' }),
    describe: () => ({ definition: { name }, links: links() }),
    routing: () => ({ links: links(), isBuiltIn: links().length === 0 }),
  };
}

/** A topic has the subscriptions of all filters that match it. */
function countSubscriptions(name: string, services: Services | undefined): number {
  if (services === undefined) return 0;
  const { tree } = services.parts;
  if (hasWildcards(name)) return [...tree.valuesOf(name)].length;
  return tree.match(name).reduce((sum, { values }) => sum + values.size, 0);
}

function retainedResource({ message, note }: RetainedMessage): Resource {
  const { topic: name, qos, forwarded } = message;
  const describe = () => {
    const [bytes, attributes] = [bufferOf(message.payload), attributesOf(message)];
    const definition = {
      name,
      ...(isUtf8(bytes) ? { payload: bytes.toString() } : { payloadBase64: bytes.toString('base64') }),
      qos,
      contentType: readForwarded(forwarded).contentType,
      userProperties: attributes.size === 0 ? undefined : Object.fromEntries(attributes),
    };
    return { definition, links: [], addresses: { publishedBy: note.clientId } };
  };
  const channel = topicChannel(name);
  return {
    ...basicsOf(RETAINED, name, channel),
    // Its definition holds the message, so the right to publish is not enough.
    isVisibleTo: (client) => client.may({ kind: 'queue', access: 'read', channel }),
    describe,
    routing: () => ({ links: [], isBuiltIn: true }),
  };
}

function sessionResource({
  clientId: name,
  subscriptions,
  expirySeconds,
  isDurable,
  user,
}: SessionRecord): Resource {
  const links = subscriptions.map((one): ResourceLink => {
    const { group, filter } = parseSubscription(one);
    return group === undefined
      ? { relation: 'source', kind: TOPIC, id: filter }
      : { relation: 'source', kind: SHARE, id: shareIdOf(group, filter) };
  });
  const definition = {
    name,
    subscriptions: subscriptions.map(({ filter, qos }) => ({ filter, qos })),
    expirySeconds: expirySeconds === NEVER || expirySeconds === 0 ? undefined : expirySeconds,
    user: user && nameOf(user),
  };
  return {
    ...basicsOf(SESSION, name, sessionChannel(name)),
    ...(!isDurable && { type: 'MQTT clean session' }),
    queueDeletion: 'Delete the session instead.',
    describe: () => ({ definition, links }),
  };
}

function shareResource({ group: name, filter }: ShareRecord): Resource {
  const links = [{ relation: 'source', kind: TOPIC, id: filter } as const];
  return {
    ...basicsOf(SHARE, shareIdOf(name, filter), shareChannel(name, filter)),
    name,
    queueDeletion: 'Delete the shared subscription instead.',
    describe: () => ({
      definition: { name, filter },
      addresses: { filter: sharedFilter(name, filter) },
      links,
    }),
  };
}

const INTERNAL_SUBSCRIPTION_TEXTS = { type: 'MQTT route queue', queueDeletion: 'Delete the route instead.' };
const ENDED_SHARE_TEXTS = {
  type: 'MQTT ended shared subscription',
  queueDeletion:
    'It is removed when its former members have acknowledged its messages, or their sessions have ended.',
};
/** The connector's queues that exist once. */
const SINGLE_QUEUES: ReadonlyMap<ChannelName, typeof INTERNAL_SUBSCRIPTION_TEXTS> = new Map([
  [
    STATE_CHANNEL,
    {
      type: 'MQTT state queue',
      queueDeletion: 'It holds the retained messages, the wills and the state of QoS 2.',
    },
  ],
  [
    INBOX_CHANNEL,
    {
      type: 'MQTT exchange queue',
      queueDeletion: 'It is removed at a start without CONNECTORS_MQTT_EXCHANGE.',
    },
  ],
]);

function internalResource(channel: ChannelName): Resource {
  const id = channel.startsWith(INTERNAL_SUBSCRIPTION_PREFIX)
    ? channel.slice(INTERNAL_SUBSCRIPTION_PREFIX.length)
    : keyOf(channel);
  return {
    ...basicsOf(SHARE, id, channel),
    ...(SINGLE_QUEUES.get(channel) ??
      (channel.startsWith(SHARE_PREFIX) ? ENDED_SHARE_TEXTS : INTERNAL_SUBSCRIPTION_TEXTS)),
    role: 'internal',
    describe: () => ({ definition: { name: id }, links: [] }),
  };
}

function collection<Item>(
  kind: Kind,
  ids: () => Iterable<string>,
  find: (id: string) => Item | undefined,
  resourceOf: (item: Item) => Resource,
): ResourceCollection {
  const get = (id: string): Resource | undefined => {
    const item = find(id);
    return item === undefined ? undefined : resourceOf(item);
  };
  return {
    kind,
    description: DESCRIPTIONS[kind],
    format: FORMAT,
    get,
    *list(from) {
      for (const id of [...new Set(ids())].filter((one) => one >= from).sort()) {
        const resource = get(id);
        if (resource !== undefined) yield resource;
      }
    },
  };
}

/** `isEnabled`: the connector runs, if perhaps on another node, so every name of a topic is one. */
export function readResources(broker: Broker, isEnabled: boolean, services?: Services): ConnectorResources {
  const { registry } = broker;
  const recordAt = (channel: ChannelName): unknown => registry.get(QUEUE_KIND, keyOf(channel))?.value;
  // eslint-disable-next-line @typescript-eslint/no-unnecessary-type-parameters -- the prefix decides the type
  const stored = <Record>(prefix: string): readonly Record[] =>
    recordsWith<Record>(registry, prefix).map(([, record]) => record);
  const retainedTopics = (): Iterable<string> => services?.parts.retained.topicsFrom('') ?? [];
  const topics = collection(
    TOPIC,
    () =>
      services === undefined
        ? []
        : [...services.parts.tree.filters(), ...services.parts.recent.names(), ...retainedTopics()],
    (id) => (textProblem(id, filterProblem) === undefined ? id : undefined),
    (name) => topicResource(name, services),
  );
  const sessions = collection(
    SESSION,
    () =>
      (services?.sessions.list() ?? stored<SessionRecord>(SESSION_PREFIX)).map(({ clientId }) => clientId),
    (id) => (recordAt(sessionChannel(id)) as SessionRecord | undefined) ?? unstoredSession(services, id),
    sessionResource,
  );
  const shares = collection(
    SHARE,
    () => stored<ShareRecord>(SHARE_PREFIX).map(({ group, filter }) => shareIdOf(group, filter)),
    (id) => {
      const { group = '', filter } = parseFilter(`$share/${id}`);
      const record = recordAt(shareChannel(group, filter)) as ShareRecord | undefined;
      return record?.isEnded === true ? undefined : record;
    },
    shareResource,
  );
  const isInUse = (topic: string): boolean =>
    services !== undefined &&
    (services.parts.recent.has(topic) || services.parts.retained.get(topic) !== undefined);
  const isNative = (channel: ChannelName): boolean =>
    broker.resolve(channel) !== channel ||
    (broker.queueStats(channel) ?? broker.logStats(channel)) !== undefined;
  return {
    collections: [
      // Every name is a valid topic, so only one that is in use can be what a user meant.
      {
        ...topics,
        named: (name) => (isInUse(name) ? [topicResource(name, services)] : []),
        routeEndpoint: isEnabled ? { nameProblem } : {},
      },
      collection(RETAINED, retainedTopics, (id) => services?.parts.retained.get(id), retainedResource),
      { ...sessions, routeEndpoint: { idOf: sessionIdOf, reader } },
      { ...shares, routeEndpoint: { idOf: sharedSubscriptionIdOf, reader } },
    ],
    ...(isEnabled && { readAddress }),
    find(channel) {
      const topic = topicOfChannel(channel);
      if (topic !== undefined) return isEnabled && !isNative(channel) ? topics.get(topic) : undefined;
      const isOurs =
        SINGLE_QUEUES.has(channel) ||
        [SESSION_PREFIX, SHARE_PREFIX, INTERNAL_SUBSCRIPTION_PREFIX].some((one) => channel.startsWith(one));
      const record = isOurs ? recordAt(channel) : undefined;
      if (record === undefined) return undefined;
      if (channel.startsWith(SESSION_PREFIX)) return sessionResource(record as SessionRecord);
      return channel.startsWith(SHARE_PREFIX) && (record as ShareRecord).isEnded !== true
        ? shareResource(record as ShareRecord)
        : internalResource(channel);
    },
  };
}

/** A connected client that needs no queue has its session in memory alone. */
function unstoredSession(services: Services | undefined, clientId: string): SessionRecord | undefined {
  const session = services?.sessions.get(clientId);
  return session?.hasQueue === false ? session.record : undefined;
}
