import * as v from 'valibot';
import { filledText, structure, tableOf } from '../../input/schemas/shapes.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import { BrokerError } from '../../core/errors.ts';
import { readBody } from '../api/messages/message-json.ts';
import type { Json } from '../api/responses/json.ts';
import { journeyJson, searchJson, type TraceParts } from '../api/messages/trace.ts';
import { hasConditions } from '../trace/search/matches.ts';

/** Most messages that a search returns. */
const FOUND_MAX = 100;
const TRUNCATED = 'There are more messages, events or copies than one trace can hold, so some are left out.';

const pairs = v.optional(
  tableOf(v.pipe(v.union([v.string(), v.number(), v.bigint(), v.boolean()]), v.transform(String))),
  {},
);
export const traceRequest = structure({
  text: v.optional(filledText),
  fields: pairs,
  attributes: pairs,
  problems: v.optional(v.boolean(), false),
  channel: v.optional(filledText),
});

/** The test kits' `trace`. Like `polymq trace`, it takes a text for an id if a message has that id. */
export async function traceOf(
  query: unknown,
  client: Client,
  parts: TraceParts & {
    readonly checkChannel: (channel: string) => Promise<void>;
  },
): Promise<Json<'TestTrace'>> {
  if (query === '' || (typeof query !== 'string' && (typeof query !== 'object' || query === null)))
    throw new BrokerError(
      'invalid-argument',
      'trace needs the id of a message or a word from it, as a string, or the conditions of a search.',
    );
  const journey = typeof query === 'string' ? await journeyJson(query, client, parts) : undefined;
  if (journey !== undefined && journey.events.length > 0) return resultOf(journey);
  const { problems, channel, ...filter } = readBody(
    traceRequest,
    journey ? { text: query } : query,
    'the search',
  );
  if (!problems && !hasConditions(filter))
    throw new BrokerError(
      'invalid-argument',
      'A search of the trace needs text, fields, attributes or problems: true.',
    );
  const wanted = {
    filter,
    onlyProblems: problems,
    max: FOUND_MAX,
    channel,
  };
  const found = await searchJson(wanted, client, parts);
  if (found.messages?.length !== 0) return resultOf(found);
  if (channel !== undefined) await parts.checkChannel(channel);
  return resultOf({
    ...found,
    warnings: [...new Set([...(found.warnings ?? []), ...(journey?.warnings ?? [])])],
  });
}

function resultOf({
  events,
  waiting,
  messages = [],
  truncated,
  warnings: own = [],
}: Json<'Trace'>): Json<'TestTrace'> {
  const warnings = truncated ? [...own, TRUNCATED] : own;
  return {
    events: events.map(({ resourceKind: _kind, ...event }) => event),
    ...(waiting && { waiting }),
    ...(messages.length > 0 && { messages }),
    ...(warnings.length > 0 && { warnings }),
  };
}
