import * as v from 'valibot';
import type { Clock } from '../../../base/clock.ts';
import { tryParseJson } from '../../../base/json.ts';
import { filledList, structure } from '../../../input/schemas/shapes.ts';
import type { Client, Gatekeeper } from '../../../core/access/gatekeeper.ts';
import { CHANNEL_NAME_BYTES_MAX, channelNameProblem, type ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { sampleRate } from '../../config/trace.ts';
import { waitingInLogs } from '../../trace/log-waits.ts';
import { withRouteWaits } from '../../trace/route-waits.ts';
import { TraceSearch, type SearchRequest } from '../../trace/search/find.ts';
import { hasConditions } from '../../trace/search/matches.ts';
import { TraceSight } from '../../trace/sight.ts';
import type { TraceRule } from '../../trace/selection.ts';
import { splitBySend, waitsBySend } from '../../trace/shared-ids.ts';
import type { TracedEvent } from '../../trace/store.ts';
import type { Tracer } from '../../trace/tracer.ts';
import { TRACE_EVENTS_MAX, type Trace, type TraceCursor, type Traces } from '../../trace/traces.ts';
import { visibleConnection, waitingOf } from '../../trace/waiting.ts';
import { warningsOf } from '../../trace/warnings.ts';
import type { ApiClients } from '../requests/clients.ts';
import { readBody, wholeInQuery } from './message-json.ts';
import { withWarnings, type ResourceSource } from '../resources/resources.ts';
import type { Json } from '../responses/json.ts';
import { plannedMatches } from '../../trace/search/planned.ts';
import { runWaiting } from '../../messages/decode/waiting-steps.ts';
import type { ChannelAddress } from '../../../connectors/kit/resources/addresses.ts';
import { addressMatcher, resolveAddress } from '../../resources/resolve-address.ts';
import type { Routes } from '../security/declared-routes.ts';

/** Most patterns in one rule. */
const PATTERNS_MAX = 100;
/** Most searches that one node's clients may run at a time. */
const SEARCHES_MAX = 16;

const CONTENT_STAYS = 'The trace still keeps bodies and attributes, because the test API needs them.';

const once = v.pipe(v.string('may be given only once'), v.nonEmpty('must not be empty'));
const pattern = v.pipe(once, v.maxLength(CHANNEL_NAME_BYTES_MAX, 'is longer than any channel name'));
const pairs = v.optional(v.union([v.string(), v.array(v.string())]));

export const traceQuery = v.object({
  messageId: v.optional(once),
  channel: v.optional(pattern),
  text: v.optional(once),
  field: pairs,
  attribute: pairs,
  problems: v.optional(v.picklist(['true', 'false'], 'must be true or false')),
  after: v.optional(once),
  max: v.optional(wholeInQuery(1, TRACE_EVENTS_MAX), '100'),
});
const cursorShape = v.record(v.string(), v.pipe(v.number(), v.safeInteger()));

export const newRule = structure({
  enable: v.boolean(),
  channels: v.optional(filledList(pattern, PATTERNS_MAX), ['*']),
  sampleRate: v.optional(sampleRate, 1),
  content: v.optional(v.boolean()),
});

export interface TraceParts {
  readonly resources?: Pick<ResourceSource, 'open'> | undefined;
  readonly traces: Traces;
  readonly clock: Pick<Clock, 'now'>;
  readonly gate: Gatekeeper;
}

export function traceRoutes(app: Routes, clients: ApiClients, parts: TraceParts): void {
  const { traces, clock } = parts;
  let searches = 0;
  app.get('/api/v1/trace', async (request): Promise<Json<'Trace'>> => {
    const { messageId, channel, after, max, text, field, attribute, problems } = readBody(
      traceQuery,
      request.query,
    );
    const client = clients.clientOf(request);
    const filter = { text, fields: pairsOf('field', field), attributes: pairsOf('attribute', attribute) };
    const onlyProblems = problems === 'true';
    const isSearch = onlyProblems || hasConditions(filter);
    if (isSearch && (messageId ?? after) === undefined) {
      if (searches === SEARCHES_MAX)
        throw new BrokerError(
          'unavailable',
          `This node is already running ${SEARCHES_MAX} searches of the trace. Try again.`,
        );
      const wanted = { filter, onlyProblems, max, channel };
      searches++;
      return searchJson(wanted, client, parts).finally(() => searches--);
    }
    if (isSearch) throw new BrokerError('invalid-argument', 'A search takes neither messageId nor after.');
    if (messageId !== undefined && channel === undefined) return journeyJson(messageId, client, parts);
    if (channel === undefined || messageId !== undefined)
      throw new BrokerError(
        'invalid-argument',
        'Give either messageId or channel, or search with text, field, attribute or problems=true.',
      );
    const address = await addressOf(channel, client, parts.resources);
    const matches = addressMatcher(address);
    const sight = new TraceSight(client, await parts.resources?.open());
    // An event that is found by a name which the client may not see would give that name away.
    const isOpenlyAt = ({ resource, target, suggestion }: TracedEvent): boolean =>
      matches(resource) || [target, suggestion].some((name) => name !== undefined && sight.sees(name));
    const { next, ...trace } = await traces.recent({
      channel: address.channel,
      max,
      after: cursorOf(after),
      accepts: (event) =>
        isInFilter(event, address) && sight.mayRead(event) && isOpenlyAt(event) && !sight.isLeftOut(event),
    });
    const cursor = Buffer.from(JSON.stringify(next)).toString('base64url');
    const events = trace.events.map((event) => sight.redacted(event));
    const json = traceJson({ ...trace, events }, client, traces.tracer.rule);
    return withWarnings({ ...json, next: cursor }, [...(json.warnings ?? []), ...partWarnings(address)]);
  });

  app.get('/api/v1/trace/settings', async () => ruleJson(traces.tracer));

  app.put('/api/v1/trace/settings', async (request): Promise<Json<'TraceSettings'>> => {
    const rule = readBody(newRule, request.body);
    const { unreachableNodes } = await traces.setRule(rule, clock.now());
    const warning = `${unreachableNodes} of the cluster's nodes did not answer, and may not have the new settings.`;
    return withWarnings(ruleJson(traces.tracer), [
      ...(unreachableNodes > 0 ? [warning] : []),
      ...(rule.content === false && traces.tracer.store.keepsContent ? [CONTENT_STAYS] : []),
    ]);
  });
}

async function allWaitingOf(
  events: readonly TracedEvent[],
  sight: TraceSight,
  { tracer, waitingRoutes }: Traces,
): Promise<Json<'Waiting'>[]> {
  const { client } = sight;
  const waiting = [
    ...sight.waitsInQueues(await waitingOf(events, client)),
    ...sight.waitsInLogs(await waitingInLogs(events, client, tracer)),
  ];
  return withRouteWaits(waiting, events, await waitingRoutes(), client);
}

export async function journeyJson(
  messageId: string,
  client: Client,
  { traces, resources }: TraceParts,
): Promise<Json<'Trace'>> {
  const sight = new TraceSight(client, await resources?.open());
  const trace = await traces.journey(messageId);
  const sends = splitBySend(trace.events).map((send) => sight.journey(send));
  const shown = sends.filter((send) => send.length > 0);
  // Only what the client sees is numbered, so that the numbers say nothing of hidden messages.
  const numbered = <T>(lists: readonly (readonly T[])[]): T[] =>
    lists.flatMap((list, index) =>
      list.map((one) => (lists.length > 1 ? { ...one, instance: index + 1 } : one)),
    );
  const events = numbered(shown).sort((a, b) => (shown.length > 1 ? a.at - b.at : 0));
  const waiting = numbered(waitsBySend(shown, await allWaitingOf(events, sight, traces)));
  return {
    ...traceJson({ ...trace, events }, client, traces.tracer.rule),
    ...(waiting.length > 0 && { waiting }),
  };
}

export async function searchJson(
  given: SearchRequest,
  client: Client,
  { traces, gate, resources, clock }: TraceParts,
): Promise<Json<'Trace'>> {
  const address = given.channel === undefined ? undefined : await addressOf(given.channel, client, resources);
  const wanted = { ...given, channel: address?.channel };
  const sight = new TraceSight(client, await resources?.open());
  const search = new TraceSearch(traces, wanted, {
    mayRead: gate.enabled ? (place) => sight.mayRead(place) : undefined,
    clientId: gate.enabled ? client.principal : undefined,
    visibleOf: (journey) => sight.journey(journey),
    waitingOf: (events) => allWaitingOf(events, sight, traces),
  });
  const { found: all, truncated } = await search.run();
  const found = all.filter(({ events }) => events.some((event) => isInFilter(event, address)));
  const isMissing = found.length === 0 && !wanted.onlyProblems && resources !== undefined;
  const planned = isMissing
    ? await runWaiting(plannedMatches(await resources.open(), wanted, client, clock.now()))
    : [];
  const only = found.length === 1 && !truncated ? found[0] : undefined;
  return withWarnings(
    {
      messages: found.map(({ events: _events, waiting: _waiting, ...message }) => message),
      events: eventsJson(only?.events ?? [], client),
      waiting: only?.waiting.length === 0 ? undefined : only?.waiting,
      truncated,
      forgotten: search.gaps.forgotten,
    },
    [
      ...planned,
      ...partWarnings(address),
      ...search.gaps.warnings(traces.tracer, hasConditions(wanted.filter)),
    ],
  );
}

function pairsOf(parameter: string, given: string | readonly string[] = []): Record<string, string> {
  const pairs = new Map<string, string>();
  for (const pair of [given].flat()) {
    const name = pair.slice(0, Math.max(0, pair.indexOf('=')));
    if (name === '') throw new BrokerError('invalid-argument', `${parameter}: must be name=value`);
    if (pairs.has(name))
      throw new BrokerError('invalid-argument', `${parameter}: ${name} may be given only once`);
    pairs.set(name, pair.slice(name.length + 1));
  }
  return Object.fromEntries(pairs);
}

/** Events are reported under the channel behind an alias. */
async function addressOf(
  text: string,
  { broker }: Client,
  resources: TraceParts['resources'],
): Promise<ChannelAddress> {
  const address =
    resources === undefined ? { channel: text } : resolveAddress(text, broker, await resources.open());
  const { channel } = address;
  return channelNameProblem(channel) === undefined
    ? { ...address, channel: broker.baseOf(channel as ChannelName) }
    : address;
}

/** Nodes are asked for a pattern, which may match more than the filter that it was made from. */
function isInFilter(
  { resource, target = resource }: TracedEvent,
  address: ChannelAddress | undefined,
): boolean {
  return address?.filter === undefined || [resource, target].some(address.filter.matches);
}

function partWarnings(address: ChannelAddress | undefined): readonly string[] {
  if (address?.part === undefined) return [];
  return [
    `This covers all of ${address.channel}. To narrow it, search for the attribute ${address.part.property}.`,
  ];
}

function cursorOf(text: string | undefined): TraceCursor | undefined {
  if (text === undefined) return undefined;
  const read = v.safeParse(cursorShape, tryParseJson(Buffer.from(text, 'base64url').toString()));
  if (read.success) return read.output;
  throw new BrokerError('invalid-argument', "after: must be the 'next' of an earlier response");
}

function traceJson(trace: Trace, client: Client, rule: TraceRule): Json<'Trace'> {
  const { truncated, forgotten } = trace;
  return withWarnings(
    { events: eventsJson(trace.events, client), truncated, forgotten },
    warningsOf(trace, rule),
  );
}

function eventsJson(events: readonly TracedEvent[], client: Client): Json<'Trace'>['events'] {
  const visible = (name: ChannelName | undefined): ChannelName | undefined =>
    name !== undefined && (client.sees('queue', name) || client.sees('log', name)) ? name : undefined;
  return events.map(
    ({
      sequence: _sequence,
      clues: _clues,
      owner: _owner,
      isMissedRoute: _isMissedRoute,
      mentions: _mentions,
      ...event
    }) => ({
      ...event,
      source: visible(event.source),
      target: visible(event.target),
      suggestion: visible(event.suggestion),
      connection: visibleConnection(event.connection, client),
    }),
  );
}

function ruleJson({ rule: { enable, channels, sampleRate: rate }, store }: Tracer): Json<'TraceSettings'> {
  return { enable, channels, sampleRate: rate, content: store.keepsContent };
}
