import type { FastifyReply, FastifyRequest } from 'fastify';
import * as v from 'valibot';
import type { Json } from '../responses/json.ts';
import type { Probe } from '../../messages/implicit-topics.ts';
import { filledText, structure, tableOf, whole } from '../../../input/schemas/shapes.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import { channelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { canPublishHere, probeOf, runPublish, type PublishCall } from '../../messages/publish.ts';
import type { ResourceService } from '../../resources/resource-service.ts';
import type { ResourceKey } from '../../resources/types.ts';
import type { ApiClients } from '../requests/clients.ts';
import { MESSAGES_BYTES_MAX } from '../requests/limits.ts';
import { bodyBytesOf, bodyEncoding, readBody } from './message-json.ts';
import { Resources, type ResourceSource } from '../resources/resources.ts';
import type { Routes } from '../security/declared-routes.ts';

const savedFields = structure({
  protocol: v.optional(v.string()),
  messageId: v.optional(v.string()),
  attributes: v.optional(
    v.array(structure({ name: v.string(), value: v.string(), type: v.optional(v.string()) })),
    [],
  ),
  properties: v.optional(tableOf(v.string()), {}),
  encodedProperties: v.optional(v.pipe(v.string(), v.regex(/^[\w+/]*={0,2}$/, 'must be base64'))),
  routingKey: v.optional(v.string()),
});

const schemaChoice = structure({
  subject: filledText,
  version: v.optional(whole(1, 2 ** 31 - 1)),
  message: v.optional(filledText),
});

export const publishBody = structure({
  body: v.string(),
  bodyEncoding,
  attributes: v.optional(tableOf(v.string()), {}),
  attributeTypes: v.optional(tableOf(v.string())),
  properties: v.optional(tableOf(v.string())),
  groupId: v.optional(v.string()),
  deduplicationId: v.optional(v.string()),
  routingKey: v.optional(v.string()),
  delayMs: v.optional(whole(0)),
  schema: v.optional(schemaChoice),
  keySchema: v.optional(schemaChoice),
  saved: v.optional(savedFields),
  dryRun: v.optional(v.boolean(), false),
});

interface Parts {
  readonly clients: ApiClients;
  readonly source: ResourceSource | undefined;
  readonly service: ResourceService | undefined;
}

/** In a cluster, some connectors run only on the controller's leader. */
export async function runWhereServed(
  { clients, source, service }: Parts,
  request: FastifyRequest,
  call: PublishCall,
): Promise<unknown> {
  const client = clients.clientOf(request);
  const senderId = clients.senderOf(request);
  return service === undefined || (await canPublishHere(source, client, call))
    ? runPublish(source, { client, senderId }, call)
    : service.run(
        { clientId: client.principal, origin: client.origin, senderId, host: request.hostname },
        call,
      );
}

async function withSchemas(
  source: ResourceSource | undefined,
  client: Client,
  { schema, keySchema, ...message }: v.InferOutput<typeof publishBody>,
): Promise<PublishCall['message']> {
  if ((schema ?? keySchema) === undefined) return message;
  const { schemas } = (await Resources.open(source, client)).manager;
  const given = { body: bodyBytesOf(message.body, message.bodyEncoding), properties: message.properties };
  const { body, properties } = await schemas.encode(client, given, { body: schema, key: keySchema });
  return { ...message, body: Buffer.from(body).toString('base64'), bodyEncoding: 'base64', properties };
}

/** A target that takes only text refuses the encoded body, in words that do not fit the JSON which the user gave. */
function withSchemaHint(error: unknown): unknown {
  if (!(error instanceof BrokerError) || error.kind !== 'invalid-argument') return error;
  const hint =
    'A schema makes the body binary. For a target that takes only text, send the JSON without one.';
  return new BrokerError(error.kind, `${error.message.replace(/\.$/, '')}. ${hint}`);
}

export function probeFor(parts: Parts, request: FastifyRequest): Probe {
  return async (topic) => (await runWhereServed(parts, request, probeOf(topic))) as Json<'Destinations'>;
}

/** Publishes one message as a client of the resource's protocol would. */
export function publishRoutes(
  app: Routes,
  clients: ApiClients,
  source: ResourceSource | undefined,
  service: ResourceService | undefined,
): void {
  const options = { bodyLimit: MESSAGES_BYTES_MAX };
  const publish = async (
    request: FastifyRequest,
    reply: FastifyReply,
    to: PublishCall['to'],
  ): Promise<unknown> => {
    const given = readBody(publishBody, request.body);
    const message = await withSchemas(source, clients.clientOf(request), given);
    const call = { do: 'publish', to, message } as const;
    if (!call.message.dryRun) await clients.admit(request, 1);
    const answer = await runWhereServed({ clients, source, service }, request, call).catch(
      (error: unknown) => {
        throw given.schema === undefined ? error : withSchemaHint(error);
      },
    );
    return reply.status(call.message.dryRun ? 200 : 201).send(answer);
  };

  app.post<{ Params: ResourceKey }>('/api/v1/resources/:kind/:id/publish', options, (request, reply) =>
    publish(request, reply, request.params),
  );
  app.post<{ Params: { channel: string } }>('/api/v1/queues/:channel/publish', options, (request, reply) =>
    publish(request, reply, channelName(request.params.channel)),
  );
}
