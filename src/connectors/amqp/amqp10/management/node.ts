/** RabbitMQ's management over AMQP: HTTP requests as messages on a pair of links. */
import type { Link } from '../../../../transport/amqp10/dialect.ts';
import type { NodeReply, NodeRequest, RequestNodes } from '../../../../transport/amqp10/request-nodes.ts';
import { AmqpError, CONDITIONS } from '../../../../transport/amqp10/types/errors.ts';
import { as, NULL, of, type Value } from '../../../../transport/amqp10/types/value.ts';
import { isTransient } from '../../errors.ts';
import type { TranslatedChannel } from '../../translated/channel.ts';
import type { TranslatedConnection } from '../../translated/connection.ts';
import { ReplyError } from '../../wire/reply.ts';
import { amqpErrorOf, endLink } from '../errors.ts';
import { annotatedOutcomesApplied } from '../links/annotated-outcomes.ts';
import { recheckLinks } from '../links/rechecks.ts';
import { deleteBinding, getBindings, postBinding } from './bindings.ts';
import { deleteExchange, putExchange } from './exchanges.ts';
import { deleteQueue, getQueue, purgeQueue, putQueue } from './queues.ts';
import { NO_CONTENT, StatusError, type Answer, type Request } from './request.ts';
import type { NODE_RIGHTS } from '../rights.ts';

export const MANAGEMENT_ADDRESS = '/management';

const REQUEST_BYTES_MAX = 128 * 1024;

type Run = (request: Request) => Promise<Answer>;

/** `*` stands for the second segment of the path, which names the resource. */
const ROUTES: ReadonlyMap<string, Run> = new Map<keyof typeof NODE_RIGHTS, Run>([
  ['GET /queues/*', getQueue],
  ['PUT /queues/*', putQueue],
  ['DELETE /queues/*', deleteQueue],
  ['DELETE /queues/*/messages', purgeQueue],
  ['PUT /exchanges/*', putExchange],
  ['DELETE /exchanges/*', deleteExchange],
  ['GET /bindings', getBindings],
  ['POST /bindings', postBinding],
  ['DELETE /bindings/*', deleteBinding],
  ['PUT /auth/*', putToken],
]);

export function attachManagement(connection: TranslatedConnection, link: Link, nodes: RequestNodes): void {
  const { properties } = link.request;
  if (as.boolean(properties.get('paired')) !== true)
    throw new AmqpError(CONDITIONS.invalidField, "Link property 'paired' is not set to boolean value 'true'");
  // Requests run in the order in which they came.
  let last: Promise<unknown> = Promise.resolve();
  let channel: TranslatedChannel | undefined;
  const handle = (request: NodeRequest): Promise<NodeReply> => {
    const reply = last.then(() => answer(connection, channel as TranslatedChannel, request));
    last = reply.catch(() => undefined);
    return reply;
  };
  if (link.direction === 'incoming') {
    channel = connection.openChannel({ closed: (error) => endLink(connection, link, error) });
    link.onEnd(() => void last.then(() => channel?.close()));
  }
  const limit =
    link.direction === 'incoming'
      ? { messageBytesMax: REQUEST_BYTES_MAX }
      : { senderSettleMode: 'settled' as const };
  nodes.attach(link, MANAGEMENT_ADDRESS, handle, { properties, ...limit });
}

async function answer(
  connection: TranslatedConnection,
  channel: TranslatedChannel,
  request: NodeRequest,
): Promise<NodeReply> {
  const { subject: method = '', to = '' } = request.properties;
  const [path = '', query] = to.split('?', 2);
  const parts = path.split('/');
  const route = ROUTES.get(`${method} ${parts.map((part, at) => (at === 2 ? '*' : part)).join('/')}`);
  const body = request.body?.kind === 'value' ? request.body.value : NULL;
  let result: Answer;
  try {
    if (route === undefined) throw new StatusError(400, `There is no request ${method} ${path}`);
    await annotatedOutcomesApplied(connection);
    await connection.session.placement.current();
    // An empty name must not stand for the queue of an earlier request.
    channel.model.lastQueue = '';
    result = await route({
      connection,
      channel,
      segment: parts[2] ?? '',
      query: new URLSearchParams(query),
      body,
    });
  } catch (caught) {
    const isAnswer =
      caught instanceof ReplyError && caught.code !== 403 && caught.code !== 541 && !isTransient(caught);
    // As in RabbitMQ, a missing permission ends the session.
    if (caught instanceof ReplyError && caught.code === 403) request.link.session.end(amqpErrorOf(caught));
    else if (!isAnswer && !(caught instanceof StatusError)) endLink(connection, request.link, caught);
    result = {
      status: caught instanceof StatusError ? caught.status : 400,
      body: of.string((caught as Error).message),
    };
  }
  return {
    properties: { subject: String(result.status) },
    applicationProperties: { 'http:response': of.string('1.1') },
    body: { kind: 'value', value: withWideBooleans(result.body) },
  };
}

/** RabbitMQ writes the booleans of its answers in this form. Its JavaScript client reads them as numbers, and compares them with 1. */
function withWideBooleans(one: Value): Value {
  if (one.type === 'boolean') return { ...one, isWide: true };
  if (one.type === 'list') return { ...one, value: one.value.map(withWideBooleans) };
  if (one.type !== 'map') return one;
  return { ...one, value: one.value.map(([key, value]) => [key, withWideBooleans(value)]) };
}

/** Replaces the connection's token before it expires. */
async function putToken({ connection, segment, body }: Request): Promise<Answer> {
  const token = as.binary(body);
  if (segment !== 'tokens' || token === undefined)
    throw new StatusError(400, 'A new token must be the binary body of PUT /auth/tokens');
  if (!(await connection.renew(token.toString())))
    connection.closeConnection(new ReplyError(403, 'The new token is not valid, or belongs to another user'));
  else recheckLinks(connection);
  return NO_CONTENT;
}
