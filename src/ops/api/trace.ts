import type { FastifyInstance } from 'fastify';
import * as v from 'valibot';
import type { Clock } from '../../base/clock.js';
import { tryParseJson } from '../../base/json.js';
import { filledList, structure } from '../../connectors/kit/schemas/shapes.js';
import type { Client } from '../../core/access/gatekeeper.js';
import { CHANNEL_NAME_BYTES_MAX, channelNameProblem, type ChannelName } from '../../core/channel-name.js';
import { BrokerError } from '../../core/errors.js';
import { sampleRate } from '../config/trace.js';
import type { TraceRule } from '../trace/selection.js';
import type { TracedEvent } from '../trace/store.js';
import { TRACE_EVENTS_MAX, type Trace, type TraceCursor, type Traces } from '../trace/traces.js';
import { warningsOf } from '../trace/warnings.js';
import { requireAdministrator } from './administrator.js';
import type { ApiClients } from './clients.js';
import { readBody, wholeInQuery } from './message-json.js';
import { withWarnings } from './resources.js';
import type { Json } from './responses/json.js';

/** Most patterns in one rule. */
const PATTERNS_MAX = 100;

const once = v.pipe(v.string('may be given only once'), v.nonEmpty('must not be empty'));
const pattern = v.pipe(once, v.maxLength(CHANNEL_NAME_BYTES_MAX, 'is longer than any channel name'));

export const traceQuery = v.object({
  messageId: v.optional(once),
  channel: v.optional(pattern),
  after: v.optional(once),
  max: v.optional(wholeInQuery(1, TRACE_EVENTS_MAX), '100'),
});
const cursorShape = v.record(v.string(), v.pipe(v.number(), v.safeInteger()));

export const newRule = structure({
  enable: v.boolean(),
  channels: v.optional(filledList(pattern, PATTERNS_MAX), ['*']),
  sampleRate: v.optional(sampleRate, 1),
});

export function traceRoutes(app: FastifyInstance, clients: ApiClients, traces: Traces, clock: Clock): void {
  app.get('/api/v1/trace', async (request): Promise<Json<'Trace'>> => {
    const { messageId, channel, after, max } = readBody(traceQuery, request.query);
    const client = clients.clientOf(request);
    if (messageId !== undefined && channel === undefined) {
      const trace = await traces.journey(messageId);
      const events = readableInJourney(trace.events, client);
      return traceJson({ ...trace, events }, client, traces.tracer.rule);
    }
    if (channel === undefined || messageId !== undefined)
      throw new BrokerError('invalid-argument', 'Give either messageId or channel.');
    const { next, ...trace } = await traces.recent({
      channel: realName(channel, client),
      max,
      after: cursorOf(after),
      accepts: (event) => mayRead(client, event),
    });
    const cursor = Buffer.from(JSON.stringify(next)).toString('base64url');
    return { ...traceJson(trace, client, traces.tracer.rule), next: cursor };
  });

  app.get('/api/v1/trace/settings', async () => ruleJson(traces.tracer.rule));

  app.put('/api/v1/trace/settings', async (request): Promise<Json<'TraceSettings'>> => {
    requireAdministrator(clients.clientOf(request));
    const { rule, unreachableNodes, nodeWarnings } = await traces.setRule(
      readBody(newRule, request.body),
      clock.now(),
    );
    const warning = `${unreachableNodes} of the cluster's nodes did not answer, and may not have the new settings.`;
    return withWarnings(ruleJson(rule), unreachableNodes > 0 ? [warning, ...nodeWarnings] : []);
  });
}

/** Events are reported under the channel behind an alias. */
function realName(channel: string, client: Client): string {
  return channelNameProblem(channel) === undefined ? client.broker.baseOf(channel as ChannelName) : channel;
}

function cursorOf(text: string | undefined): TraceCursor | undefined {
  if (text === undefined) return undefined;
  const read = v.safeParse(cursorShape, tryParseJson(Buffer.from(text, 'base64url').toString()));
  if (read.success) return read.output;
  throw new BrokerError('invalid-argument', "after: must be the 'next' of an earlier response");
}

/** A reason can quote a message, so events need the right to read its resource. */
function mayRead(client: Client, { resource, resourceKind = 'queue' }: TracedEvent): boolean {
  return client.may({ kind: resourceKind, access: 'read', channel: resource });
}

/** A publisher also sees what happened to its own message at the resource that it published to. */
function readableInJourney(events: readonly TracedEvent[], client: Client): readonly TracedEvent[] {
  const placeOf = ({ resource, messageId }: TracedEvent): string => `${resource} ${messageId}`;
  const isOwn = ({ event, client: publisher, resource, resourceKind = 'queue' }: TracedEvent): boolean =>
    event === 'published' && publisher === client.clientId && client.sees(resourceKind, resource);
  const own = new Set(events.filter(isOwn).map(placeOf));
  return events.filter((event) => mayRead(client, event) || own.has(placeOf(event)));
}

function traceJson(trace: Trace, client: Client, rule: TraceRule): Json<'Trace'> {
  const { truncated, forgotten } = trace;
  const visible = (name: ChannelName | undefined): ChannelName | undefined =>
    name !== undefined && (client.sees('queue', name) || client.sees('log', name)) ? name : undefined;
  const events = trace.events.map(({ sequence: _sequence, ...event }) => ({
    ...event,
    source: visible(event.source),
    target: visible(event.target),
    suggestion: visible(event.suggestion),
  }));
  return withWarnings({ events, truncated, forgotten }, warningsOf(trace, rule));
}

function ruleJson({ enable, channels, sampleRate: rate }: TraceRule): Json<'TraceSettings'> {
  return { enable, channels, sampleRate: rate };
}
