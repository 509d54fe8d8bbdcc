import type { FastifyRequest } from 'fastify';
import * as v from 'valibot';
import type { Clock } from '../../../base/clock.ts';
import type { IdSource } from '../../../base/ids.ts';
import { filledList, oneOf, structure, tableOf, whole } from '../../../input/schemas/shapes.ts';
import { MESSAGE_STATES } from '../../../core/browse-types.ts';
import { channelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { decodeAll, LISTED_BODY_BYTES_MAX } from '../../messages/decode/decoded-json.ts';
import { filterShape } from '../../messages/filter.ts';
import { QueueReader, type ReadMessage } from '../../messages/queue-reader.ts';
import { Pace, RATE_MAX } from '../../messages/pace.ts';
import { deleteMessages, redriveMessages, type Taking } from '../../messages/redrive.ts';
import { rehearseSelected, STEP_RESULTS_MAX, takeSelected, type Take } from '../../messages/selection.ts';
import { describeSelection } from '../../messages/statements.ts';
import { cursorShape, refShape, refText } from '../../messages/refs.ts';
import { shownJson } from '../../messages/shown-json.ts';
import type { ApiClients } from '../requests/clients.ts';
import { MESSAGES_BYTES_MAX, WAIT_MS_MAX } from '../requests/limits.ts';
import {
  bodyEncoding,
  bodyBytesOf,
  MESSAGES_PER_REQUEST_MAX,
  readBody,
  wholeInQuery,
} from './message-json.ts';
import { Resources, type ResourceSource } from '../resources/resources.ts';
import type { Json } from '../responses/json.ts';
import type { Routes } from '../security/declared-routes.ts';
import { requireNeeds } from '../../../connectors/kit/access/declarations.ts';
import { MOVE } from '../security/rights.ts';
import { existingQueue } from '../queues/existing-queue.ts';

const PAGE_MESSAGES = 50;

const position = { state: v.optional(oneOf(MESSAGE_STATES), 'ready'), cursor: v.optional(cursorShape) };
export const browseQuery = v.object({
  ...position,
  max: v.optional(wholeInQuery(1, MESSAGES_PER_REQUEST_MAX), String(PAGE_MESSAGES)),
});
export const searchBody = structure({
  ...position,
  filter: v.optional(filterShape, {}),
  max: v.optional(whole(1, MESSAGES_PER_REQUEST_MAX), PAGE_MESSAGES),
  whole: v.optional(v.boolean(), false),
});
const selection = {
  ...position,
  refs: v.optional(filledList(refShape, MESSAGES_PER_REQUEST_MAX)),
  filter: v.optional(filterShape),
  except: v.optional(v.pipe(v.array(refShape), v.maxLength(MESSAGES_PER_REQUEST_MAX)), []),
  dryRun: v.optional(v.boolean(), false),
};
export const deleteBody = structure(selection);
export const redriveBody = structure({
  ...selection,
  to: v.optional(v.string()),
  rate: v.optional(whole(1, RATE_MAX)),
  edit: v.optional(
    structure({
      body: v.optional(v.string()),
      bodyEncoding,
      attributes: v.optional(tableOf(v.string())),
      setAttributes: v.optional(v.array(structure({ name: v.string(), value: v.string() })), []),
      removeAttributes: v.optional(v.array(v.string()), []),
    }),
  ),
});

interface Context {
  readonly clients: ApiClients;
  readonly source: ResourceSource | undefined;
  readonly ids: IdSource;
  readonly clock: Clock;
}

interface OfChannel {
  Params: { channel: string };
}

export function messageRoutes(app: Routes, context: Context): void {
  readRoutes(app, context);
  takeRoutes(app, context);
}

function readRoutes(app: Routes, context: Context): void {
  app.get<OfChannel>('/api/v1/queues/:channel/browse', async (request): Promise<Json<'BrowsePage'>> => {
    const reader = await readerOf(context, request);
    const { messages, total, cursor } = await reader.browse(readBody(browseQuery, request.query));
    return { messages: await listJson(reader, messages, 'listed'), total, cursor };
  });

  app.get<OfChannel>('/api/v1/queues/:channel/messages/:ref', async (request): Promise<Json<'Message'>> => {
    const reader = await readerOf(context, request);
    const { ref } = readBody(v.object({ ref: refShape }), request.params);
    for await (const found of reader.byRefs([ref])) {
      const [message] = await listJson(reader, found, 'whole');
      if (message !== undefined) return message;
    }
    throw new BrokerError(
      'not-found',
      `Message ${refText(ref)} is no longer in its place in '${request.params.channel}'. It was consumed, requeued or removed.`,
    );
  });

  app.post<OfChannel>('/api/v1/queues/:channel/search', async (request): Promise<Json<'SearchStep'>> => {
    const reader = await readerOf(context, request);
    const { filter, whole: isWhole, ...rest } = readBody(searchBody, request.body);
    const step = await reader.search(filter, rest);
    return { ...step, messages: await listJson(reader, step.messages, isWhole ? 'saved' : 'listed') };
  });
}

/** A `saved` message is whole and has no decoded body. */
async function listJson(
  reader: QueueReader,
  messages: readonly ReadMessage[],
  form: 'listed' | 'whole' | 'saved',
): Promise<Json<'Message'>[]> {
  const blocked = await reader.blockedOf(messages);
  const contents = form === 'saved' ? [] : messages.map(({ shown }) => shown);
  const decoded = await decodeAll(
    contents,
    reader.decoders,
    form === 'whole' ? Infinity : LISTED_BODY_BYTES_MAX,
  );
  return messages.map((one, index) => ({
    ...shownJson(reader, one, form !== 'listed'),
    decoded: decoded[index],
    blocked: blocked.get(one.browsed.sequence),
  }));
}

function takeRoutes(app: Routes, context: Context): void {
  const { clients, ids, clock } = context;
  app.post<OfChannel>('/api/v1/queues/:channel/delete-messages', async (request) => {
    const reader = await readerOf(context, request);
    const selected = readBody(deleteBody, request.body);
    const taking = takingOf(clients.senderOf(request), selected);
    const take: Take = (messages) => deleteMessages(reader, messages, taking);
    return answer(reader, selected, { verb: 'deletes', take, pace: new Pace(clock, undefined) });
  });

  app.post<OfChannel>(
    '/api/v1/queues/:channel/redrive',
    { bodyLimit: MESSAGES_BYTES_MAX },
    async (request) => {
      const reader = await readerOf(context, request);
      const { to: name, edit, rate, ...selected } = readBody(redriveBody, request.body);
      requireShortWait(selected, rate);
      if (edit !== undefined && selected.refs?.length !== 1)
        throw new BrokerError(
          'invalid-argument',
          'An edit applies to one message. Give exactly one reference.',
        );
      if (name !== undefined)
        requireNeeds(reader.client, MOVE.each.target, { channel: channelName(name), usesLog: false });
      const to = name === undefined ? undefined : await existingQueue(context, request, name);
      if (to !== undefined && edit === undefined && reader.queueNamed(to).channel === reader.queue.channel)
        throw new BrokerError(
          'invalid-argument',
          `Cannot redrive messages to '${to}': they are in that queue already.`,
        );
      const options = {
        to,
        edit: edit && {
          body: edit.body === undefined ? undefined : bodyBytesOf(edit.body, edit.bodyEncoding),
          attributes: edit.attributes && new Map(Object.entries(edit.attributes)),
          changes: new Map([
            ...edit.removeAttributes.map((one) => [one, undefined] as const),
            ...edit.setAttributes.map((one) => [one.name, one.value] as const),
          ]),
        },
        newId: () => ids.uuid(),
        ...takingOf(clients.senderOf(request), selected),
      };
      const take: Take = (messages) => redriveMessages(reader, messages, options);
      const pace = new Pace(clock, selected.dryRun ? undefined : rate);
      return answer(reader, selected, { verb: 'redrives', take, pace });
    },
  );
}

type Selected = v.InferOutput<typeof deleteBody>;

/** A message in flight is taken only from a selection that asks for that state. */
function takingOf(senderId: string, { state, dryRun }: Selected): Taking {
  return { senderId, inFlight: state === 'in-flight' ? 'take' : 'leave', dryRun, rooms: new Map() };
}

/** A request with references has no steps, so it lasts until all of them are done. */
function requireShortWait({ refs = [], dryRun }: Selected, rate = Infinity): void {
  const most = (rate * WAIT_MS_MAX) / 1000;
  if (refs.length > most && !dryRun)
    throw new BrokerError(
      'invalid-argument',
      `At a rate of ${rate}, one request may have ${most} references.`,
    );
}

async function answer(
  reader: QueueReader,
  selected: Selected,
  { verb, ...parts }: { readonly verb: 'deletes' | 'redrives'; readonly take: Take; readonly pace: Pace },
): Promise<Json<'SelectionResults'>> {
  if (!selected.dryRun) return takeSelected(reader, selected, parts);
  const all = await rehearseSelected(reader, selected, parts);
  const report = describeSelection(reader, all, { verb, state: selected.state });
  return { ...all, results: all.results.slice(0, STEP_RESULTS_MAX), report };
}

async function readerOf(context: Context, request: FastifyRequest<OfChannel>): Promise<QueueReader> {
  const client = context.clients.clientOf(request);
  const channel = await existingQueue(context, request, request.params.channel);
  const resources = await Resources.open(context.source, client);
  return new QueueReader(client, { broker: context.source?.broker ?? client.broker, resources }, channel);
}
