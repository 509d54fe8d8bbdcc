/** Commands and queries. A requester gets its replies on a dynamic node, and a responder sends them to `responses/`. */
import { AmqpError, CONDITIONS } from '../../../transport/amqp10/types/errors.ts';
import { as, of } from '../../../transport/amqp10/types/value.ts';
import { NO_TAGS } from '../../../core/message.ts';
import { RequestType } from '../live-mapping.ts';
import type { OutgoingRequest, OutgoingResponse } from '../wire/messages.ts';
import type { ChannelAddress } from './address.ts';
import { encode, fromNative, toNative, type Message, type NativeContent } from './messages.ts';
import { call, refusalOf, type Peer } from './peer.ts';

const EXECUTED = 'x-opt-kubemq-executed';
const ERROR = 'x-opt-kubemq-error';
/** As in KubeMQ, a `ttl` can be at most this many times the default timeout. */
const TIMEOUT_FACTOR_MAX = 10;
const EMPTY = new Uint8Array(0);

/** The fields that the native API's encodable messages may leave out. */
export function contentOf({
  metadata = '',
  tags = NO_TAGS,
  body = EMPTY,
}: { [Name in keyof NativeContent]?: NativeContent[Name] | undefined }): NativeContent {
  return { metadata, tags, body };
}

/** Returns once the request is on its way. A command that fails gets a reply which says so, and a query that fails gets none. */
export function sendRequest(peer: Peer, { pattern, channel }: ChannelAddress, message: Message): void {
  const { config, nodes, requests, service } = peer;
  const { replyTo, correlationId, messageId } = message.properties;
  if (replyTo === undefined) throw new AmqpError(CONDITIONS.notAllowed, 'request missing reply-to');
  if (!nodes.isOwnedBy(peer, replyTo))
    throw new AmqpError(CONDITIONS.notAllowed, 'reply-to is not a node this connection owns');
  if (requests.size >= config.rpcMaxPending)
    throw new AmqpError(
      CONDITIONS.resourceLimitExceeded,
      'rpc pending limit reached. See CONNECTORS_AMQP10_RPC_MAX_PENDING',
    );
  const defaultMs = config.defaultRpcTimeoutSeconds * 1000;
  const request = {
    // Only this connection may know its node's address.
    ...toNative({ ...message, properties: { ...message.properties, replyTo: undefined } }),
    requestId: service.ids.uuid(),
    requestType: pattern === 'commands' ? RequestType.command : RequestType.query,
    clientId: service.client.clientId,
    channel,
    replyChannel: '',
    timeoutMs: Math.min(message.header.ttlMs || defaultMs, defaultMs * TIMEOUT_FACTOR_MAX),
    cacheKey: '',
    cacheTtlSeconds: 0,
    span: EMPTY,
  };
  let cancel = (): void => undefined;
  call<OutgoingResponse>(peer, 'SendRequest', request, (cancelCall) => requests.add((cancel = cancelCall)))
    .catch((caught: unknown): OutgoingResponse => ({
      executed: false,
      error: refusalOf(peer, caught).message,
    }))
    .then((response) => {
      requests.delete(cancel);
      if (pattern === 'queries' && response.executed !== true) return;
      const reply = replyOf(response, pattern === 'commands');
      const properties = { ...reply.properties, to: replyTo, correlationId: correlationId ?? messageId };
      if (nodes.isOwnedBy(peer, replyTo)) nodes.deliver(replyTo, encode({ ...reply, properties }));
    })
    .catch((caught: unknown) => peer.connection.close(refusalOf(peer, caught)));
}

function replyOf(response: OutgoingResponse, isCommand: boolean): Message {
  const reply = fromNative(contentOf(response), undefined);
  if (!isCommand) return reply;
  const { executed = false, error = '' } = response;
  const applicationProperties = new Map(reply.applicationProperties).set(EXECUTED, of.boolean(executed));
  if (error !== '') applicationProperties.set(ERROR, of.string(error));
  return { ...reply, applicationProperties };
}

/** A request as its responder gets it. */
export function requestMessage(request: OutgoingRequest): Message {
  const message = fromNative(contentOf(request), request.requestId);
  const { correlationId, messageId } = message.properties;
  const properties = {
    ...message.properties,
    replyTo: `/responses/${request.replyChannel ?? ''}`,
    correlationId: correlationId ?? messageId ?? of.string(request.requestId ?? ''),
  };
  return { ...message, properties };
}

/** A reply counts as executed unless it says otherwise or has an error. */
export async function sendResponse(peer: Peer, replyChannel: string, message: Message): Promise<void> {
  const applicationProperties = new Map(message.applicationProperties);
  const error = as.text(applicationProperties.get(ERROR)) ?? '';
  const executed = as.boolean(applicationProperties.get(EXECUTED)) ?? error === '';
  for (const name of [EXECUTED, ERROR]) applicationProperties.delete(name);
  await call(peer, 'SendResponse', {
    ...toNative({ ...message, applicationProperties }),
    clientId: peer.service.client.clientId,
    requestId: replyChannel,
    replyChannel,
    cacheHit: false,
    timestamp: 0n,
    executed,
    error,
    span: EMPTY,
  });
}
