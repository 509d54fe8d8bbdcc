import type { Clock } from '../../base/clock.ts';
import type { MemoryAccount } from '../../base/memory/account.ts';
import type { Address, Connector } from '../../connectors/kit/connector.ts';
import type { BodyDecoder } from '../../connectors/kit/decoding/body-decoder.ts';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import { WITHOUT_RULES } from '../../core/access/authority.ts';
import type { Gatekeeper } from '../../core/access/gatekeeper.ts';
import type { OwnBroker } from '../../core/own-broker.ts';
import type { MessageEvents } from '../../core/ports/observer.ts';
import type { Placement, RoutingTarget } from '../../core/ports/placement.ts';
import type { StorageQuotas } from '../../core/storage-quotas/storage-quotas.ts';
import type { StrictMode } from '../../core/strict/strict-mode.ts';
import type { SecuritySource } from '../../ops/api/security/security.ts';
import { createApiServer, type ApiServer } from '../../ops/api/server.ts';
import type { Backups } from '../../ops/backup/backups.ts';
import type { DeclarationHost } from '../../ops/declarations/host.ts';
import type { Readiness } from '../../ops/health.ts';
import { createMetrics, type MetricsSources } from '../../ops/metrics.ts';
import type { NodeBus } from '../../core/ports/node-bus.ts';
import type { OpenBroker } from '../../core/broker-types.ts';
import type { RouteHost } from '../../ops/routes/host.ts';
import type { CertificateExpiry } from '../../ops/security/certificate-expiry.ts';
import type { Security } from '../../ops/security/security.ts';
import type { TestApi } from '../../ops/test-api/test-api.ts';
import type { Traces } from '../../ops/trace/traces.ts';
import type { IoThreads } from '../../transport/net/threads/io-threads.ts';
import { DASHBOARD } from '../dashboard.ts';
import type { InstanceParts } from '../instance.ts';
import { VERSION } from '../version.ts';
import { startAdministration } from './administration.ts';
import { enabledConnectors, protocolCatalog } from './connectors.ts';
import type { ConnectorCredentials } from './credentials.ts';
import { NO_HOST } from '../../core/access/resource.ts';
import type { OwnPorts } from '../../transport/outgoing/own-ports.ts';

/** The sources of the metrics, readiness and cluster status that the API port reports. */
export type ApiSources = Pick<MetricsSources, 'broker' | 'stats' | 'journal' | 'cluster'> & {
  /** The partitions that this node leads. */
  readonly partitions: () => readonly OpenBroker[];
  readonly readiness: () => Readiness;
  readonly partitionOf?: (target: RoutingTarget) => number;
};

/** The public parts of `Serving` that the API port shows. */
interface ServingNode {
  readonly addresses: readonly Address[];
  readonly ownPorts: OwnPorts;
  readonly connectors: readonly Connector[];
  readonly events: MessageEvents;
  readonly traces: Traces;
  readonly backups: Backups;
  readonly declarations: DeclarationHost;
  readonly memory: MemoryAccount;
  readonly threads: IoThreads;
  readonly certificates: CertificateExpiry;
  readonly strict: StrictMode;
  readonly clock: Clock;
  readonly testApi: TestApi | undefined;
  readonly security: Security;
  readonly storageQuotas: StorageQuotas | undefined;
  openResources(): Promise<ResourceManager>;
}

interface ApiPortParts extends InstanceParts {
  readonly node: ServingNode;
  readonly served: { readonly broker: OwnBroker; readonly gate: Gatekeeper; readonly placement: Placement };
  readonly sources: ApiSources;
  readonly running: readonly Connector[];
  readonly routes: RouteHost;
  readonly credentials: ConnectorCredentials;
  readonly bus: NodeBus;
}

/** Connects the admin API, the metrics and the console to a node. The caller starts the server. */
export function createApiPort(parts: ApiPortParts): { server: ApiServer; stop: () => Promise<void> } {
  const { config, log, node, served } = parts;
  const { events, memory, security, testApi } = node;
  const sources = metricsSources(parts);
  const open = (): Promise<ResourceManager> => node.openResources();
  node.traces.decodeWith((clientId) => decodersOf(parts, clientId));
  const protocols = protocolCatalog(config);
  const { stop, problems, ...administration } = startAdministration({
    ...served,
    open,
    protocols,
    partitions: sources.partitions,
    takeRefusals: () => security.takeRefusals(),
    resourceAlarm: () => sources.stats().resourceAlarm,
    connectors: parts.running,
    routes: parts.routes,
    declarations: node.declarations,
    bus: parts.bus,
    events,
    memory,
    testApi,
    clock: node.clock,
    log,
  });
  const metrics = createMetrics({ ...sources, problems: () => problems.metrics() });
  const server = createApiServer({
    host: config.host,
    port: config.api.port,
    gate: served.gate,
    resources: { broker: served.broker, open, protocols, holdsState: events.holdsState },
    ...administration,
    connectors: node.connectors,
    identity: security.identity,
    access: securitySource(parts),
    tls: security.tls,
    strict: node.strict,
    memory,
    browserOrigins: config.security.browserAllowedOrigins,
    ownPorts: node.ownPorts,
    clock: parts.clock,
    ids: parts.ids,
    metrics,
    events,
    traces: node.traces,
    backups: node.backups,
    testApi,
    readiness: sources.readiness,
    addresses: () => node.addresses,
    cluster: sources.cluster,
    partitionOf: sources.partitionOf,
    overview: sources,
    pages: DASHBOARD,
    log: log.child({ component: 'api' }),
    version: VERSION,
  });
  return {
    server,
    stop: async () => {
      metrics.stop();
      stop();
      await node.backups.stop();
      await server.stop();
    },
  };
}

function metricsSources({ node, routes, sources, configWatch }: ApiPortParts): ApiSources & MetricsSources {
  return {
    ...sources,
    connectors: () => node.connectors,
    routeMetrics: () => routes.metrics(),
    security: () => node.security.stats(),
    certificates: node.certificates,
    memory: node.memory,
    threadConnections: () => node.threads.connections,
    storageQuotas: node.storageQuotas,
    restartNeeded: () => configWatch?.restartNeeded ?? [],
    drops: node.events.drops,
    holdsState: node.events.holdsState,
    clock: node.clock,
    version: VERSION,
  };
}

function securitySource({ config, credentials, node, served }: ApiPortParts): SecuritySource {
  return {
    security: node.security,
    broker: served.broker,
    guardsMetrics: config.authentication.metrics,
    readImportedUsers: enabledConnectors(config).flatMap(({ importer }) => importer?.readUsers ?? [])[0],
    openPorts: () => credentials.openPorts(),
    checkRights: (rights, user) => credentials.checkRights(rights, `'${user}'`),
    deliveriesOf: async (user) => {
      const { findDeliveries } = await import('../../ops/api/security/user-deliveries.ts');
      return findDeliveries(await node.openResources(), served.gate, user);
    },
    clientSettings: (secret, host) => credentials.clientSettings(secret, host, node.security.tls),
  };
}

async function decodersOf(
  { node, served }: ApiPortParts,
  clientId: string | undefined,
): Promise<readonly BodyDecoder[]> {
  // The node that has the searcher's connection checks each result again, with its host.
  const client = clientId === undefined ? WITHOUT_RULES : served.gate.clientOf(clientId, NO_HOST);
  return (await node.openResources()).decodersFor(client);
}
