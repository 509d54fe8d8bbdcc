import * as v from 'valibot';
import type { Connections } from '../../connections.ts';
import { readBody, wholeInQuery } from '../messages/message-json.ts';
import type { Routes } from '../security/declared-routes.ts';

/** Most connections in one response. */
const CONNECTIONS_PER_ANSWER_MAX = 1000;

const text = v.string('may be given only once');
export const listQuery = v.object({
  id: v.optional(text),
  search: v.optional(text, ''),
  protocol: v.optional(text),
  offset: v.optional(wholeInQuery(0), '0'),
  max: v.optional(wholeInQuery(1, CONNECTIONS_PER_ANSWER_MAX), '100'),
});

export function connectionRoutes(app: Routes, connections: Connections): void {
  app.get('/api/v1/connections', (request) => {
    return connections.list(readBody(listQuery, request.query));
  });

  app.delete<{ Params: { id: string } }>('/api/v1/connections/:id', async (request, reply) => {
    await connections.close(request.params.id, 'Closed by an administrator');
    return reply.status(204).send();
  });
}
