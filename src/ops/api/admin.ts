import type { FastifyError, FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import * as v from 'valibot';
import type { MemoryAccount } from '../../base/memory/account.ts';
import { createFastify } from '../../transport/api/fastify.ts';
import { nextTurn } from '../../base/turn.ts';
import { isAdministrator } from '../../connectors/kit/access/administrator.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import type { Connector } from '../../connectors/kit/connector.ts';
import { CHANNEL_NAME_BYTES_MAX, channelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import type { RoutingTarget } from '../../core/ports/placement.ts';
import type { Clock } from '../../base/clock.ts';
import type { IdSource } from '../../base/ids.ts';
import type { Log } from '../../base/log.ts';
import type { ClusterSource } from '../cluster-status.ts';
import { aliasRoutes } from './channels/aliases.ts';
import { backupRoutes } from './broker/backups.ts';
import type { Backups } from '../backup/backups.ts';
import { captureRoutes } from './messages/captures.ts';
import { channelRoutes } from './channels/channels.ts';
import { ApiClients, type ApiAccess } from './requests/clients.ts';
import { connectionRoutes } from './broker/connections.ts';
import type { ClusterUsage } from '../cluster-usage.ts';
import type { Connections } from '../connections.ts';
import { HTTP_STATUS } from './requests/errors.ts';
import { EventStreams } from './channels/event-streams.ts';
import { logRoutes } from './channels/logs.ts';
import { readBody } from './messages/message-json.ts';
import { messageRoutes } from './messages/messages.ts';
import { openApiRoute } from './openapi.ts';
import { protocolRoutes } from './broker/protocols.ts';
import { partitionRoutes } from './channels/partitions.ts';
import { publishRoutes } from './messages/publish.ts';
import { overviewOf, type OverviewSources } from '../overview.ts';
import type { MessageGroups } from '../groups/message-groups.ts';
import { groupRoutes } from './queues/groups.ts';
import { moveRoute } from './queues/move-route.ts';
import { pauseRoutes } from './queues/pauses.ts';
import { queueRoutes } from './queues/queues.ts';
import { limitRequestBodies } from './requests/request-bodies.ts';
import { declarationRoutes } from './resources/declaration-routes.ts';
import { resourceRoutes, type ResourceAdmin } from './resources/resource-routes.ts';
import type { ResourceSource } from './resources/resources.ts';
import { subjectRoutes } from './resources/subjects.ts';
import { traceRoutes } from './messages/trace.ts';
import { addTestApi } from '../test-api/routes.ts';
import type { TestApi } from '../test-api/test-api.ts';
import type { Traces } from '../trace/traces.ts';
import type { Json } from './responses/json.ts';
import type { MessageEvents } from '../../core/ports/observer.ts';
import { reportRefusedSends } from './messages/refused-sends.ts';
import type { ProbeOptions } from './broker/probes.ts';
import { securityRoutes, type SecuritySource } from './security/security.ts';
import { userRoutes } from './security/users.ts';
import { attachRoute } from './channels/attach.ts';
import { statsRoutes } from './channels/stats.ts';
import { watchRoute } from './channels/watch.ts';
import type { Watches } from '../watch/watches.ts';
import type { StrictMode } from '../../core/strict/strict-mode.ts';
import { streamLongReplies } from './requests/long-replies.ts';
import { type Routes, enforceDeclarations } from './security/declared-routes.ts';
import { reportMemory } from '../memory-report.ts';

/** Largest request body the API reads. */
const BODY_BYTES_MAX = 64 * 1024;
/** Longest path segment: a channel name with every byte escaped, or a binding's id, which is escaped twice. */
const PATH_PART_MAX = 6 * CHANNEL_NAME_BYTES_MAX;

export const clusterQuery = v.object({
  channel: v.optional(v.string('may be given only once')),
  fresh: v.optional(
    v.pipe(
      v.picklist(['true', 'false'], 'must be true or false'),
      v.description('Wait for a new reading of `health`, which takes a few seconds.'),
    ),
  ),
});

export interface AdminOptions extends ApiAccess {
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly strict?: StrictMode | undefined;
  /** Absent: memory is neither counted nor limited. */
  readonly memory?: MemoryAccount | undefined;
  /** Absent on a single node. */
  readonly cluster?: ClusterSource | undefined;
  /** Absent when there is only one partition. */
  readonly partitionOf?: ((target: RoutingTarget) => number) | undefined;
  readonly overview: OverviewSources;
  /** Absent: no channel name belongs to a connector. */
  readonly resources?: ResourceSource | undefined;
  /** Absent: resources can only be listed. */
  readonly resourceAdmin?: ResourceAdmin | undefined;
  /** Absent: there are no connection routes. */
  readonly connections?: Connections | undefined;
  readonly clusterUsage?: ClusterUsage | undefined;
  /** Absent: blocked messages are not counted, and groups cannot be listed. */
  readonly groups?: MessageGroups | undefined;
  /** Absent: refused sends leave no events. */
  readonly events?: MessageEvents | undefined;
  /** Absent: there are no trace routes. */
  readonly traces?: Traces | undefined;
  /** Absent: messages cannot be watched. */
  readonly watches?: Watches | undefined;
  /** Absent: there are no backup routes. */
  readonly backups?: Backups | undefined;
  /** Absent: there are no routes for users, the audit log and the sign-in. */
  readonly access?: SecuritySource | undefined;
  readonly metrics?: ProbeOptions['metrics'];
  /** Absent: there are no test routes. */
  readonly testApi?: TestApi | undefined;
  /** The running connectors. Absent: none. */
  readonly connectors?: readonly Connector[];
  readonly log: Log;
}

export interface AdminApi {
  readonly app: FastifyInstance;
  readonly streams: EventStreams;
}

/** The admin API without a listener. Adding routes is slow, so messages get a turn of the event loop in between. */
export async function buildAdmin(options: AdminOptions): Promise<AdminApi> {
  const app = createFastify({
    bodyLimit: BODY_BYTES_MAX,
    routerOptions: { maxParamLength: PATH_PART_MAX },
  });
  app.setErrorHandler((error: FastifyError | BrokerError | Error, _request, reply) => {
    const status = statusOf(error);
    if (status >= 500 && !(error instanceof BrokerError))
      options.log.error('Admin API request failed', { error });
    const text = status === 500 ? "Internal error. The broker's log has the details." : error.message;
    return reply.status(status).send({
      error: error instanceof BrokerError ? error.kind : 'http',
      message: text,
    } satisfies Json<'Error'>);
  });
  app.setNotFoundHandler(answerNotFound);

  await nextTurn();
  const clients = new ApiClients(app, options);
  streamLongReplies(app);
  enforceDeclarations(app, clients, options.gate.enabled);
  limitRequestBodies(app, options.memory?.requests);
  if (options.events !== undefined) reportRefusedSends(app, clients, { ...options, events: options.events });

  addStatus(app, clients, options);
  if (options.memory !== undefined) memoryRoute(app, options.memory);
  if (options.strict !== undefined) strictRoute(app, options.strict);
  openApiRoute(app);
  aliasRoutes(app, clients, options.resources);
  queueRoutes(app, clients, options.resources, options.resourceAdmin?.service);
  moveRoute(app, { clients, source: options.resources, clock: options.clock, groups: options.groups });
  if (options.groups !== undefined)
    groupRoutes(app, { clients, source: options.resources, groups: options.groups });
  await nextTurn();
  messageRoutes(app, { clients, source: options.resources, ids: options.ids, clock: options.clock });
  publishRoutes(app, clients, options.resources, options.resourceAdmin?.service);
  partitionRoutes(app, clients, options.resources);
  subjectRoutes(app, clients, options.resources);
  logRoutes(app, clients, options.clock, {
    source: options.resources,
    service: options.resourceAdmin?.service,
  });
  await nextTurn();
  resourceRoutes(app, clients, options.resources, options.resourceAdmin);
  if (options.resourceAdmin !== undefined) declarationRoutes(app, clients, options.resourceAdmin.service);
  if (options.resourceAdmin !== undefined) pauseRoutes(app, clients, options.resourceAdmin.pauses);
  if (options.resources !== undefined) protocolRoutes(app, options.resources.protocols);
  if (options.connections !== undefined) connectionRoutes(app, options.connections);
  channelRoutes(app, clients, options.ids, options.resources?.holdsState);
  statsRoutes(app, clients, options.clock, options.resources);
  captureRoutes(app, clients, options.connectors);
  await nextTurn();
  const tracing = options.traces && { ...options, traces: options.traces };
  if (tracing !== undefined) traceRoutes(app, clients, tracing);
  if (options.backups !== undefined) backupRoutes(app, options.backups);
  if (options.testApi !== undefined) addTestApi(app, clients, options.testApi, tracing);
  addSecurity(app, clients, options);
  return { app, streams: addStreams(app, clients, options) };
}

function addStatus(app: Routes, clients: ApiClients, options: AdminOptions): void {
  app.get('/api/v1/cluster', async (request): Promise<Json<'Cluster'>> => {
    const cluster = requireCluster(options);
    const { channel, fresh } = readBody(clusterQuery, request.query);
    await cluster.refresh?.(fresh === 'true');
    const status = (): Json<'Cluster'> => shownTo(clients.clientOf(request), cluster());
    if (channel === undefined) return status();
    const [broker, name] = [clients.brokerOf(request), channelName(channel)];
    await broker.refresh([]);
    const isQueue = broker.queueStats(broker.baseOf(name)) !== undefined;
    if (!isQueue && broker.logStats(name) === undefined)
      throw new BrokerError('not-found', `No queue or log is named '${name}'.`);
    const partition = options.partitionOf?.(isQueue ? { queue: name } : { log: name }) ?? CONTROLLER;
    return { ...status(), channel: { name: broker.baseOf(name), partition } };
  });
  app.get('/api/v1/overview', async (request) => ({
    ...(await overviewOf(options.overview, clients.brokerOf(request), options.groups)),
    cluster: await options.clusterUsage?.read(),
    // In production, Polymq is the real service, and the console need not warn.
    ...(options.testApi && { strictPoints: new Set(options.strict?.hits.map(({ point }) => point)).size }),
  }));
}

/** A skipped declaration may name any team's resources. */
function shownTo(client: Client, status: Json<'Cluster'>): Json<'Cluster'> {
  const { skippedDeclarations: skipped } = status;
  if (skipped === undefined || isAdministrator(client)) return status;
  return { ...status, skippedDeclarations: { ...skipped, declarations: [] } };
}

function requireCluster({ cluster }: AdminOptions): ClusterSource {
  if (cluster !== undefined) return cluster;
  throw new BrokerError('not-found', 'This broker is a single node, not part of a cluster.');
}

function answerNotFound(request: FastifyRequest, reply: FastifyReply): FastifyReply {
  return reply.status(404).send({
    error: 'not-found',
    message: `The admin API has no route ${request.method} ${request.url.split('?')[0] ?? ''}.`,
  } satisfies Json<'Error'>);
}

function addStreams(
  app: Routes,
  clients: ApiClients,
  { clock, resources, watches, ids }: AdminOptions,
): EventStreams {
  const streams = new EventStreams(clients, clock);
  streams.addTo(app, resources);
  if (watches === undefined) return streams;
  watchRoute(app, clients, { watches, streams, ids });
  attachRoute(app, clients, { watches, streams, ids });
  return streams;
}

function addSecurity(
  app: Routes,
  clients: ApiClients,
  { access, clock, metrics, resources }: AdminOptions,
): void {
  if (access === undefined) return;
  securityRoutes(app, clients, access);
  userRoutes(app, clients, access, { clock, resources });
  if (!access.guardsMetrics || metrics === undefined) return;
  app.get('/metrics', async (request, reply) => {
    // A standby sends HEAD to learn whether its client may have the standby's own metrics.
    return reply.type(metrics.contentType).send(request.method === 'HEAD' ? '' : await metrics.render());
  });
}

function statusOf(error: FastifyError | BrokerError | Error): number {
  if (error instanceof BrokerError)
    return error.errorCode === 'storage-quota' ? 507 : HTTP_STATUS[error.kind];
  return 'statusCode' in error ? error.statusCode : 500;
}

function memoryRoute(app: Routes, account: MemoryAccount): void {
  app.get('/api/v1/memory', () => {
    return reportMemory(account);
  });
}

function strictRoute(app: Routes, strict: StrictMode): void {
  app.get('/api/v1/strict', (): Json<'StrictReport'> => {
    return { enabled: strict.isOn, hits: strict.hits };
  });
}
