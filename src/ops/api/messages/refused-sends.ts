import type { FastifyInstance, FastifyRequest } from 'fastify';
import { keysOf, type KnownNames } from '../../../connectors/kit/refusals/nearest-name.ts';
import { RefusedSends, type RefusedSend } from '../../../connectors/kit/refusals/refused-sends.ts';
import type { RefusedSendsParts } from '../../../connectors/kit/refusals/refused-sends.ts';
import { isVisible, type ResourceManager } from '../../../connectors/kit/resources/resource-manager.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import type { ResourceKind } from '../../../core/access/resource.ts';
import { channelNameProblem, type ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { MessageContent } from '../../../core/ports/observer.ts';
import type { ApiClients } from '../requests/clients.ts';
import type { ResourceSource } from '../resources/resources.ts';

/** The POST routes that send, each with the kind of its channel unless a resource has that channel. */
const SEND_ROUTES: ReadonlyMap<string, ResourceKind> = new Map([
  ['/api/v1/queues/:channel/messages', 'queue'],
  ['/api/v1/queues/:channel/publish', 'queue'],
  ['/api/v1/resources/:kind/:id/publish', 'queue'],
  ['/api/v1/logs/:channel/events', 'log'],
  ['/api/v1/events/:channel', 'events'],
]);

type Fields = Readonly<Record<string, unknown>>;
type Addressee = Pick<RefusedSend, 'resource' | 'resourceKind' | 'known'>;

/** Reports the sends that the admin API refuses, as a whole or one by one. Call it before the routes are added. */
export function reportRefusedSends(
  app: FastifyInstance,
  clients: ApiClients,
  parts: RefusedSendsParts & { readonly resources?: ResourceSource | undefined },
): void {
  const refusedSends = new RefusedSends(parts);
  const kindOf = ({ method, routeOptions, body }: FastifyRequest): ResourceKind | undefined =>
    parts.events.isObserved && method === 'POST' && fieldsOf(body)['dryRun'] !== true
      ? SEND_ROUTES.get(routeOptions.url ?? '')
      : undefined;
  const report = async (
    request: FastifyRequest,
    kind: ResourceKind,
    refusals: readonly { readonly error: BrokerError; readonly messages: readonly unknown[] }[],
  ): Promise<void> => {
    if (refusals.length === 0 || !clients.isIdentified(request)) return;
    const client = clients.clientOf(request);
    const addressee = addresseeOf(fieldsOf(request.params), kind, client, await parts.resources?.open());
    for (const { error, messages } of refusals)
      refusedSends.report(client, withoutAdvice(error), () => ({
        ...addressee,
        sender: clients.senderOf(request),
        messages: messages.map((message) => () => contentOf(fieldsOf(message))),
      }));
  };

  app.addHook('onError', async (request, _reply, caught) => {
    const kind = kindOf(request);
    if (kind === undefined) return;
    // Fastify's own errors, such as for a body that is too large, have a status.
    const isOwn = !(caught instanceof BrokerError) && (caught.statusCode ?? 500) < 500;
    const error = isOwn ? new BrokerError('invalid-argument', caught.message) : BrokerError.from(caught);
    await report(request, kind, [{ error, messages: messagesOf(request) }]);
  });
  app.addHook('preSerialization', async (request, _reply, answer) => {
    const kind = kindOf(request);
    const { results } = fieldsOf(answer);
    if (kind === undefined || !Array.isArray(results)) return answer;
    const messages = messagesOf(request);
    const refusals = results.flatMap((result, index) => {
      const { error } = fieldsOf(result);
      if (typeof error !== 'string') return [];
      return { error: new BrokerError('invalid-argument', error), messages: [messages[index]] };
    });
    await report(request, kind, refusals);
    return answer;
  });
}

/** The API's errors suggest resources that the sender may see, and a reader of the trace perhaps may not. */
function withoutAdvice(error: BrokerError): BrokerError {
  const { kind, errorCode, detail = '' } = error;
  return errorCode === 'missing-channel' ? new BrokerError(kind, detail) : error;
}

function addresseeOf(
  params: Fields,
  kind: ResourceKind,
  client: Client,
  manager?: ResourceManager,
): Addressee {
  const channel = readString(params['channel']);
  if (manager === undefined || kind === 'events') return { resource: channel ?? '', resourceKind: kind };
  const prefix =
    channel === undefined
      ? manager.prefixes.find((one) => one.kind === params['kind'])
      : manager.prefixOf(channel);
  const resourceKind = channel === undefined ? (readString(params['kind']) ?? '') : (prefix?.kind ?? '');
  const id = readString(params['id']) ?? '';
  if (!manager.kinds.includes(resourceKind)) return { resource: channel ?? id, resourceKind: kind };
  const collection = manager.collection(resourceKind);
  const isLegal = channel !== undefined && channelNameProblem(channel) === undefined;
  const found = isLegal ? manager.find(channel as ChannelName) : collection.get(id);
  // A resource that does not exist would have the kind of channel that the others have.
  const [sample = found] = found === undefined ? collection.list('') : [];
  const start = prefix?.prefix ?? '';
  const typed = channel?.slice(start.length) ?? id;
  const known = (): KnownNames => {
    const channels = new Map<string, ChannelName>();
    const keys = keysOf(collection.list(''), (one) => {
      const key = channel === undefined ? one.id : one.channel.slice(start.length);
      if (isVisible(one, client)) channels.set(key, one.channel);
      return key;
    });
    return { typed, keys, channelOf: (key) => channels.get(key) };
  };
  return {
    resource: found?.channel ?? start + typed,
    resourceKind: sample?.usesLog === true ? 'log' : kind,
    known,
  };
}

function messagesOf({ body }: FastifyRequest): readonly unknown[] {
  const { messages } = fieldsOf(body);
  if (Array.isArray(messages)) return messages;
  return body === undefined ? [] : [body];
}

function contentOf({ body, bodyEncoding, tags, attributes, metadata, groupId }: Fields): MessageContent {
  const texts = Object.entries(fieldsOf(tags ?? attributes)).map(
    ([name, value]) => [name, readString(value) ?? ''] as const,
  );
  return {
    body: Buffer.from(readString(body) ?? '', bodyEncoding === 'base64' ? 'base64' : 'utf8'),
    attributes: new Map(texts),
    readProperties: () => ({ metadata: readString(metadata), groupId: readString(groupId) }),
  };
}

function fieldsOf(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {};
}

function readString(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}
