import * as v from 'valibot';
import { sendTargetOf, unheardWarning } from '../../messages/implicit-topics.ts';
import type { ResourceService } from '../../resources/resource-service.ts';
import { probeFor, runWhereServed } from '../messages/publish.ts';
import type { Clock } from '../../../base/clock.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { channelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { LogEvent, LogStats } from '../../../core/log-types.ts';
import type { ApiClients } from '../requests/clients.ts';
import { DECODE_QUERY, decodeStored, requestedDecoders } from '../messages/decoding.ts';
import {
  messageJson,
  newMessages,
  outgoing,
  prefixQuery,
  readBody,
  wholeInQuery,
} from '../messages/message-json.ts';
import { ANSWER_BYTES_MAX, MESSAGES_BYTES_MAX, WAIT_MS_MAX } from '../requests/limits.ts';
import { Resources, withWarnings, type ResourceSource } from '../resources/resources.ts';
import { isForTopic, rejectTopicOptions, sendToTopic } from './topics.ts';
import type { Json } from '../responses/json.ts';
import type { Routes } from '../security/declared-routes.ts';
import { requireNeeds } from '../../../connectors/kit/access/declarations.ts';
import { PUBLISH } from '../security/rights.ts';
import { requireWholeLog } from '../../../connectors/kit/whole-logs.ts';

/** Most logs and most events in one response. */
const LOGS_PER_ANSWER_MAX = 1000;
const EVENTS_PER_ANSWER_MAX = 1000;
/** The last events of a batch log are looked for in about this many sequences. */
const GAP_SEARCHED_MAX = 50_000;

export const eventsQuery = v.object({
  from: v.optional(wholeInQuery(1)),
  last: v.optional(wholeInQuery(0, EVENTS_PER_ANSWER_MAX)),
  max: v.optional(wholeInQuery(1, EVENTS_PER_ANSWER_MAX), '100'),
  waitMs: v.optional(wholeInQuery(0, WAIT_MS_MAX), '0'),
  ...DECODE_QUERY,
});

interface OfChannel {
  Params: { channel: string };
}

export function logRoutes(
  app: Routes,
  clients: ApiClients,
  clock: Clock,
  {
    source,
    service,
  }: { readonly source: ResourceSource | undefined; readonly service: ResourceService | undefined },
): void {
  app.get('/api/v1/logs', async (request): Promise<Json<'LogList'>> => {
    const broker = clients.brokerOf(request);
    await broker.refresh([]);
    const names = broker.logs(readBody(prefixQuery, request.query).prefix);
    const page = names.slice(0, LOGS_PER_ANSWER_MAX);
    await broker.refresh(page);
    return {
      logs: page.map((name) => broker.logStats(name)).filter((stats) => stats !== undefined),
      more: names.length > LOGS_PER_ANSWER_MAX,
    };
  });

  const sending = { bodyLimit: MESSAGES_BYTES_MAX };
  app.post<OfChannel>('/api/v1/logs/:channel/events', sending, async (request, reply) => {
    const channel = channelName(request.params.channel);
    const { messages } = readBody(newMessages, request.body);
    await clients.admit(request, messages.length);
    const sender = clients.senderOf(request);
    const client = clients.clientOf(request);
    const resources = await Resources.open(source, client);
    const { topic, unheard } = await sendTargetOf(
      resources,
      channel,
      probeFor({ clients, source, service }, request),
    );
    const hasTopicOptions = messages.some(isForTopic);
    if (topic !== undefined && (!topic.usesLog || hasTopicOptions))
      return reply
        .status(201)
        .send(
          await sendToTopic(
            { client, senderId: sender, manager: resources.manager },
            topic,
            messages,
            (call) => runWhereServed({ clients, source, service }, request, call),
          ),
        );
    rejectTopicOptions(channel, messages);
    requireNeeds(client, PUBLISH.each.target, { channel, usesLog: true });
    const stored = await client.broker.append(
      messages.map((message) => outgoing(channel, sender, message)),
      // A partition that a topic does not have must not become a plain log.
      { createMissing: topic?.partitions === undefined },
    );
    const warnings =
      unheard === undefined ? [...resources.warningsFor(channel, 'log')] : [unheardWarning(unheard, 'log')];
    if (messages.some(({ delayMs = 0, expirationMs }) => delayMs > 0 || expirationMs !== undefined))
      warnings.push('delayMs and expirationMs apply only to queues, so they were ignored.');
    const results = stored.map(({ id, sequence }) => ({ id, sequence }));
    return reply.status(201).send(withWarnings<Json<'SendResults'>>({ results }, warnings));
  });

  readRoute(app, clients, clock, source);
}

function readRoute(app: Routes, clients: ApiClients, clock: Clock, source: ResourceSource | undefined): void {
  app.get<OfChannel>('/api/v1/logs/:channel/events', async (request): Promise<Json<'LogEvents'>> => {
    const broker = clients.brokerOf(request);
    const channel = channelName(request.params.channel);
    const { from, last, max, waitMs, decode } = readBody(eventsQuery, request.query);
    const decoders = await requestedDecoders(source, clients.clientOf(request), decode);
    await broker.refresh([channel]);
    const stats = broker.logStats(channel);
    if (stats === undefined)
      throw (await Resources.open(source, clients.clientOf(request))).logNotFound(channel);
    requireWholeLog(broker, channel);
    const first = from ?? (await firstOfLast(broker, stats, last ?? max));
    let events: readonly LogEvent[] = [];
    const read = { channel, fromSequence: first, max, maxBytes: ANSWER_BYTES_MAX };
    if (first <= stats.lastSequence) events = await broker.readLog(read);
    if (events.length === 0 && waitMs > 0) {
      const subscription = broker.subscribe({ channel, start: { from: 'sequence', sequence: first } });
      const timer = clock.after(waitMs, () => subscription.close());
      try {
        events = await clients.wait(
          request,
          () => subscription.close(),
          () => subscription.next(max).catch(noneWhenMoved),
        );
      } finally {
        timer.cancel();
        subscription.close();
      }
    }
    const shown = events.map(eventJson);
    const decoded = await decodeStored(events, decoders);
    const next = (events.at(-1)?.sequence ?? first - 1) + 1;
    return { events: shown.map((one, index) => ({ ...one, decoded: decoded[index] })), next };
  });
}

/** The sequence from which a log has `count` events. A batch log has gaps, so the events are counted, in ever wider ranges. */
async function firstOfLast(broker: Broker, stats: LogStats, count: number): Promise<number> {
  const { channel, firstSequence, lastSequence, settings } = stats;
  let from = Math.max(1, lastSequence + 1 - count);
  if (settings.batchFormat === undefined || count === 0) return from;
  for (let span = count; ; span *= 2) {
    const sequences: number[] = [];
    for (let next = from; next <= lastSequence;) {
      const events = await broker.readLog({
        channel,
        fromSequence: next,
        max: EVENTS_PER_ANSWER_MAX,
        maxBytes: ANSWER_BYTES_MAX,
      });
      sequences.push(...events.map(({ sequence }) => sequence).filter((one) => one <= lastSequence));
      next = (events.at(-1)?.sequence ?? lastSequence) + 1;
    }
    if (sequences.length >= count) return sequences.at(-count) ?? from;
    if (from <= firstSequence || span >= GAP_SEARCHED_MAX) return from;
    from = Math.max(firstSequence, from - span);
  }
}

/** If the log moves to another node, the wait ends without events. The next request then reaches that node or gets the error. */
function noneWhenMoved(caught: unknown): readonly LogEvent[] {
  if (caught instanceof BrokerError && caught.kind === 'unavailable') return [];
  throw caught;
}

function eventJson({ message, sequence, storedAt }: LogEvent): Json<'LogEvent'> {
  return { ...messageJson(message), sequence, storedAt };
}
