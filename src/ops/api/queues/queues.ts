import type { FastifyRequest } from 'fastify';
import * as v from 'valibot';
import { createStandIn, sendTargetOf, unheardWarning } from '../../messages/implicit-topics.ts';
import { fromCurrentLeader, type ResourceService } from '../../resources/resource-service.ts';
import type { Changed } from '../../resources/types.ts';
import { callerOf, reportQuery, wantsReport } from '../resources/resource-requests.ts';
import { purgeByName } from './purge-queue.ts';
import { probeFor, runWhereServed } from '../messages/publish.ts';
import { oneOf, structure, whole } from '../../../input/schemas/shapes.ts';
import { channelName } from '../../../core/channel-name.ts';
import type { Delivery, DispatchMode } from '../../../core/queue-types.ts';
import type { ApiClients } from '../requests/clients.ts';
import { DECODE_QUERY, decodeStored, requestedDecoders } from '../messages/decoding.ts';
import { deleteQueue } from './delete-queue.ts';
import { leaseMs, receiptOf, settleRoute } from './leases.ts';
import { holderOf } from '../../../base/memory/holder.ts';
import { mapInSteps, runInSlices } from '../../../base/slices.ts';
import { connectionOf } from '../../../transport/net/consumer-connection.ts';
import { ANSWER_BYTES_MAX, MESSAGES_BYTES_MAX, WAIT_MS_MAX } from '../requests/limits.ts';
import {
  messageJson,
  MESSAGES_PER_REQUEST_MAX,
  newMessages,
  outgoing,
  prefixQuery,
  readBody,
  wholeInQuery,
} from '../messages/message-json.ts';
import { Resources, withWarnings, type ResourceSource } from '../resources/resources.ts';
import { rejectTopicOptions, sendToTopic } from '../channels/topics.ts';
import type { Json } from '../responses/json.ts';
import { blockedAmong } from '../../messages/blocked.ts';
import type { QueueStats } from '../../../core/queue-stats-types.ts';
import type { Routes } from '../security/declared-routes.ts';
import { requireNeeds } from '../../../connectors/kit/access/declarations.ts';
import { PUBLISH } from '../security/rights.ts';
import { existingQueue } from './existing-queue.ts';
import { requeue } from '../../../core/lease-ends.ts';

/** Most queues in one response. */
export const QUEUES_PER_ANSWER_MAX = 1000;

const count = whole(1, MESSAGES_PER_REQUEST_MAX);
export const peekQuery = v.object({
  max: v.optional(wholeInQuery(1, MESSAGES_PER_REQUEST_MAX), '10'),
  ...DECODE_QUERY,
});
/** As long as SQS's default visibility timeout. */
const DEFAULT_LEASE_MS = 30_000;
export const receiveBody = structure({
  max: v.optional(count, 1),
  waitMs: v.optional(whole(0, WAIT_MS_MAX), 0),
  leaseMs: v.optional(leaseMs.wrapped, DEFAULT_LEASE_MS),
});
export const purgeBody = structure({
  delayed: v.optional(v.boolean(), true),
  inFlight: v.optional(v.boolean(), false),
});
export const deleteQuery = v.object({
  force: v.optional(oneOf(['true', 'false']), 'false'),
  ...reportQuery.entries,
});

interface Context {
  readonly clients: ApiClients;
  readonly source: ResourceSource | undefined;
  readonly service: ResourceService | undefined;
}

interface OfChannel {
  Params: { channel: string };
}

export function queueRoutes(
  app: Routes,
  clients: ApiClients,
  source: ResourceSource | undefined,
  service: ResourceService | undefined,
): void {
  const context = { clients, source, service };
  inspectionRoutes(app, context);
  sendRoute(app, context);
  removalRoutes(app, context);
  settleRoute(app, clients);
}

function inspectionRoutes(app: Routes, context: Context): void {
  const { clients } = context;
  app.get('/api/v1/queues', async (request): Promise<Json<'QueueList'>> => {
    const broker = clients.brokerOf(request);
    await broker.refresh([]);
    const names = broker.queues(readBody(prefixQuery, request.query).prefix);
    const page = names.slice(0, QUEUES_PER_ANSWER_MAX);
    await broker.refresh(page);
    return {
      queues: page
        .flatMap((name) => broker.queueStats(name) ?? [])
        .filter((stats) => context.source?.holdsState?.(stats) !== true)
        .map(publicStats),
      more: names.length > QUEUES_PER_ANSWER_MAX,
    };
  });

  app.get<OfChannel>('/api/v1/channels/:channel', async (request): Promise<Json<'ChannelDescription'>> => {
    const client = clients.clientOf(request);
    const channel = channelName(request.params.channel);
    await client.broker.refresh([channel]);
    const resources = await resourcesOf(context, request);
    const isQueue = client.sees('queue', channel) && client.broker.queueStats(channel) !== undefined;
    const isLog = client.sees('log', channel) && client.broker.logStats(channel) !== undefined;
    const behind = resources
      .behind(channel)
      .map(({ kind, id, type, name, role }) => ({ kind, id, type, name, role }));
    const warnings = isQueue || isLog ? resources.namesakeWarnings(channel) : [];
    const own = resources.manager.find(channel);
    const isTopic = own?.partitions !== undefined && client.sees('log', own.channel);
    const topic = isTopic ? { kind: own.kind, id: own.id, partition: own.partition } : undefined;
    return withWarnings({ isQueue, isLog, resources: behind, topic }, warnings);
  });

  app.get<OfChannel>('/api/v1/queues/:channel', async (request): Promise<Json<'QueueStats'>> => {
    const channel = await existingQueue(context, request, request.params.channel);
    const stats = clients.brokerOf(request).queueStats(channel);
    if (stats === undefined) throw (await resourcesOf(context, request)).queueNotFound(channel);
    return publicStats(stats);
  });

  app.get<OfChannel>('/api/v1/queues/:channel/messages', async (request): Promise<Json<'QueuedMessages'>> => {
    const channel = await existingQueue(context, request, request.params.channel);
    const { max, decode } = readBody(peekQuery, request.query);
    const decoders = await requestedDecoders(context.source, context.clients.clientOf(request), decode);
    const messages = await clients.brokerOf(request).peek(channel, max);
    const shown = messages.map(({ message, sequence, enqueuedAt, receiveCount }) => ({
      ...messageJson(message),
      sequence,
      enqueuedAt,
      receiveCount,
    }));
    const decoded = await decodeStored(messages, decoders);
    const blocked = await blockedAmong(clients.clientOf(request), channel, messages);
    return {
      messages: shown.map((one, index) => ({
        ...one,
        decoded: decoded[index],
        blocked: blocked.get(one.sequence),
      })),
    };
  });
}

function sendRoute(app: Routes, context: Context): void {
  const { clients } = context;
  const sending = { bodyLimit: MESSAGES_BYTES_MAX };
  app.post<OfChannel>('/api/v1/queues/:channel/messages', sending, async (request, reply) => {
    const channel = channelName(request.params.channel);
    const { messages } = readBody(newMessages, request.body);
    await clients.admit(request, messages.length);
    const client = clients.clientOf(request);
    const senderId = clients.senderOf(request);
    const resources = await resourcesOf(context, request);
    const { topic, unheard } = await sendTargetOf(resources, channel, probeFor(context, request));
    if (topic !== undefined)
      return reply
        .status(201)
        .send(
          await sendToTopic({ client, senderId, manager: resources.manager }, topic, messages, (call) =>
            runWhereServed(context, request, call),
          ),
        );
    rejectTopicOptions(channel, messages);
    requireNeeds(client, PUBLISH.each.target, { channel, usesLog: false });
    resources.requireQueueName(channel);
    if (unheard !== undefined) await createStandIn(client, unheard);
    const outcomes = await client.broker.send(
      messages.map((message) => outgoing(channel, senderId, message)),
      { form: 'send', createMissing: true },
    );
    const [first] = outcomes;
    // The whole request fails if its only message does, or if the client may not write to the queue.
    if (first?.ok === false && (outcomes.length === 1 || first.error.kind === 'forbidden')) throw first.error;
    const results = outcomes.map((outcome) =>
      outcome.ok ? { id: outcome.id, sequence: outcome.sequence } : { error: outcome.error.message },
    );
    return reply
      .status(201)
      .send(
        withWarnings<Json<'SendResults'>>(
          { results },
          unheard === undefined
            ? resources.warningsFor(channel, 'queue')
            : [unheardWarning(unheard, 'queue')],
        ),
      );
  });
}

function removalRoutes(app: Routes, context: Context): void {
  const { clients } = context;
  app.post<OfChannel>('/api/v1/queues/:channel/receive', async (request): Promise<Json<'QueuedMessages'>> => {
    const { max, waitMs, leaseMs: ms } = readBody(receiveBody, request.body);
    const dispatchMode: DispatchMode = { kind: 'lease', leaseMs: ms };
    const channel = await existingQueue(context, request, request.params.channel);
    const gone = new AbortController();
    const { socket } = request.raw;
    const wanted = {
      channel,
      max,
      waitMs,
      maxBytes: ANSWER_BYTES_MAX,
      signal: gone.signal,
      consumer: clients.senderOf(request),
      connection: connectionOf(socket, () => ({ library: request.headers['user-agent'] })),
    };
    const deliveries = await clients.wait(
      request,
      () => gone.abort(),
      () => clients.brokerOf(request).receive({ ...wanted, dispatchMode }),
    );
    if (socket.destroyed && deliveries.length > 0) {
      await clients.brokerOf(request).settle({ tokens: deliveries, settlement: requeue('unsent') });
      return { messages: [] };
    }
    const bytes = deliveries.reduce((sum, { message }) => sum + message.body.length, 0);
    return {
      messages: await holderOf(socket).whileLoading(bytes, runInSlices(mapInSteps(deliveries, deliveryJson))),
    };
  });

  app.post<OfChannel>('/api/v1/queues/:channel/purge', async (request): Promise<Json<'QueueRemoval'>> => {
    const { delayed, inFlight } = readBody(purgeBody, request.body);
    if (wantsReport(request)) {
      const purge = { delayed, inFlight, dryRun: false };
      const { purged, report } = await purgeByName(context, request, request.params.channel, purge);
      return { ...purged, report };
    }
    const broker = clients.brokerOf(request);
    return broker.purge(await existingQueue(context, request, request.params.channel), {
      client: clients.senderOf(request),
      ready: true,
      delayed,
      inFlight,
    });
  });

  app.delete<OfChannel & { Querystring: unknown }>('/api/v1/queues/:channel', async (request) => {
    const channel = channelName(request.params.channel);
    const force = readBody(deleteQuery, request.query).force === 'true';
    if (context.service === undefined || !wantsReport(request))
      return deleteQueue(clients.clientOf(request), await resourcesOf(context, request), { channel, force });
    const deletion = { do: 'delete-queue', channel, force, report: true } as const;
    const answer = (await context.service.run(callerOf(clients, request), deletion)) as Changed | undefined;
    const report = fromCurrentLeader(answer?.report);
    const { ready, delayed, inFlight } = report.destroyed;
    return { ready, delayed, inFlight, report } satisfies Json<'QueueRemoval'>;
  });
}

function resourcesOf({ clients, source }: Context, request: FastifyRequest): Promise<Resources> {
  return Resources.open(source, clients.clientOf(request));
}

function publicStats(stats: QueueStats): QueueStats {
  return { ...stats, load: undefined, movedIn: undefined };
}

function deliveryJson(delivery: Delivery): Json<'QueuedMessages'>['messages'][number] {
  const { message, sequence, enqueuedAt, receiveCount } = delivery;
  return { ...messageJson(message), sequence, enqueuedAt, receiveCount, receipt: receiptOf(delivery) };
}
