import { FIRST_IN_FIRST_OUT } from '../../core/ports/faults.ts';
import type { HostedProtocol, ProtocolServer, ServerContext } from '../kit/hosting/protocol.ts';
import type { MqttConfig } from './config.ts';
import { Connection } from './connection/connection.ts';
import { TRANSLATORS, VIEW } from './messages/view.ts';
import { createParts } from './parts.ts';
import { TOPIC } from './resources/kinds.ts';
import { restoreDeclaredRetained } from './declared/retained-kind.ts';
import { runningResources } from './resources/operations.ts';
import { Services } from './services.ts';
import type { Shared } from './shared.ts';
import {
  PREFIX,
  QUEUE_KIND,
  SESSION_PREFIX,
  SHARE_PREFIX,
  shareChannel,
  topicChannel,
  topicOfChannel,
} from './topics/names.ts';
import { Logins } from '../kit/access/logins.ts';
import { FAULT_ERRORS } from './errors.ts';
import type { ConsumerQuery, SeenConsumer } from '../../core/ports/consumers.ts';
import { matcherOf, parseFilter, sampleTopic } from './topics/filters.ts';
import type { MqttSession } from './sessions/session.ts';

export function loadProtocol(config: MqttConfig): HostedProtocol<Shared> {
  return {
    createServer: (context) => createServer(config, context),
    sessionsOf: async (listener, shared, port) =>
      listener === 'mqtt-ws'
        ? (await import('./connection/web-sockets.ts')).webSockets(port, shared)
        : (context) => new Connection(context, shared, context.socket),
  };
}

function createServer(config: MqttConfig, context: ServerContext): ProtocolServer<Shared> {
  const parts = createParts(config, context);
  const services = new Services(parts);
  const { counters, writer, recent } = parts;
  const { mapping, publisher, wills, subscriptions, sessions } = services;
  const resources = runningResources(services);
  return {
    hooks: {
      channels: {
        [PREFIX]: {
          view: VIEW,
          guaranteesOf: () => FIRST_IN_FIRST_OUT,
          findConsumers: (query) => findConsumers(sessions.list(), query),
        },
      },
      registryRules: {},
      translators: TRANSLATORS,
      faultErrors: { [PREFIX]: { names: Object.keys(FAULT_ERRORS) } },
      routers: {},
    },
    loadResources: async () => resources,
    declared: async () =>
      (await import('./declared/declared-kinds.ts')).declaredResources(services, resources),
    shared: {
      ...{ config, counters, writer, mapping, publisher, wills, subscriptions, sessions },
      traffic: parts.traffic,
      replays: services.replays,
      systemTopics: services.systemTopics,
      users: new Logins(context.identity, context.credentials),
      hasRules: context.clients.hasRules,
      rightsVersion: () => context.clients.rightsVersion(),
      onSubscribing: (filters) => context.bridge?.exchange?.onSubscribing?.(filters),
    },
    status: () => ({ counters: { ...counters } }),
    restore: () => services.restore(),
    lead: () => services.lead(),
    warnOfConfiguration: () => services.warnOfConfiguration(),
    takePublishCounts: () => Array.from(recent.takeCounts(), ([id, count]) => ({ kind: TOPIC, id, count })),
    takeUnstoredCount: () => recent.takeUnstored(),
    slowMetrics: async () => services.metrics(),
    saveResources: () => ({
      isClientQueue,
      isClientEntry: (kind, key) => kind === QUEUE_KIND && isClientQueue(PREFIX + key),
    }),
    async clear() {
      await services.clear();
      restoreDeclaredRetained(services);
    },
    stop: () => services.stop(),
  };
}

function isClientQueue(channel: string): boolean {
  return channel.startsWith(SESSION_PREFIX) || channel.startsWith(SHARE_PREFIX);
}

/** The connected clients with a matching subscription. A session's queue shows neither its filters nor those with QoS 0. */
function findConsumers(
  sessions: readonly MqttSession[],
  { channel, matches }: ConsumerQuery,
): SeenConsumer[] {
  const topic = topicOfChannel(channel);
  return sessions.flatMap((session) => {
    if (session.link === undefined) return [];
    const matching = session
      .listSubscriptions()
      .map(({ filter }) => parseFilter(filter))
      .filter(
        ({ group, filter }) =>
          (topic !== undefined && matcherOf(filter)(topic)) ||
          matches(topicChannel(sampleTopic(filter))) ||
          matches(group === undefined ? session.channel : shareChannel(group, filter)),
      );
    return [...new Set(matching.map(({ group }) => group))].map((group) => ({ group }));
  });
}
