import type { FastifyRequest } from 'fastify';
import * as v from 'valibot';
import type { Capture, Captures } from '../../../connectors/kit/resources/captures.ts';
import type { Connector } from '../../../connectors/kit/connector.ts';
import type { ApiClients } from '../requests/clients.ts';
import { readBody } from './message-json.ts';
import type { Json } from '../responses/json.ts';
import type { Routes } from '../security/declared-routes.ts';

const once = v.optional(v.string('may be given only once'));
export const captureQuery = v.strictObject(
  { protocol: once, endpoint: once },
  'is not a filter: use protocol or endpoint',
);

/** The SMS, e-mail and push messages that connectors kept instead of sending them. */
export function captureRoutes(app: Routes, clients: ApiClients, connectors: readonly Connector[] = []): void {
  /** The matching captures that the client may read, with the store that holds them. */
  const select = (request: FastifyRequest): (readonly [Captures, readonly Capture[]])[] => {
    const query = readBody(captureQuery, request.query);
    // An unescaped `+` in a URL arrives as a space.
    const endpoint = query.endpoint?.replaceAll(' ', '+');
    const matches = (capture: Capture): boolean =>
      (query.protocol ?? capture.protocol) === capture.protocol &&
      (endpoint ?? capture.endpoint) === capture.endpoint;
    return connectors
      .flatMap((connector) => connector.captures?.() ?? [])
      .map((store) => [store, store.list(clients.clientOf(request)).filter(matches)]);
  };
  app.get('/api/v1/captures', (request): Json<'CaptureList'> => ({
    // The kit's type has only the fields that all captures share. The connector adds the others.
    captures: select(request).flatMap(([, captures]) => captures as readonly (Capture & Json<'Capture'>)[]),
  }));
  app.delete('/api/v1/captures', (request): Json<'DeletedCaptures'> => {
    let deleted = 0;
    for (const [store, captures] of select(request)) {
      store.remove(captures);
      deleted += captures.length;
    }
    return { deleted };
  });
}
