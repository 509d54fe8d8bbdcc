// What the routes that ask the resource service have in common.
import type { FastifyRequest } from 'fastify';
import * as v from 'valibot';
import { oneOf } from '../../../input/schemas/shapes.ts';
import { originOfSocket } from '../../../transport/net/consumer-connection.ts';
import type { Caller } from '../../resources/types.ts';
import { readBody } from '../messages/message-json.ts';
import type { ApiClients } from '../requests/clients.ts';

/** Largest definition. Policies and message transforms can be long. */
export const DEFINITION_BYTES_MAX = 1024 * 1024;

export const reportQuery = v.object({ report: v.optional(oneOf(['true', 'false']), 'false') });

export function wantsReport({ query }: FastifyRequest): boolean {
  return readBody(reportQuery, query).report === 'true';
}

export function callerOf(clients: ApiClients, request: FastifyRequest): Caller {
  return {
    clientId: clients.clientOf(request).principal,
    origin: originOfSocket(request.raw.socket, 'api'),
    senderId: clients.senderOf(request),
    host: request.hostname || 'localhost',
  };
}
