import type { FastifyInstance } from 'fastify';
import * as v from 'valibot';
import type { ApiClients } from './clients.js';
import { readBody, wholeInQuery } from './message-json.js';
import { Resources, type ResourceSource } from './resources.js';

/** Most resources in one answer. */
const RESOURCES_PER_ANSWER_MAX = 1000;

const listQuery = v.object({
  kind: v.optional(v.string()),
  after: v.optional(v.string()),
  max: v.optional(wholeInQuery(1, RESOURCES_PER_ANSWER_MAX), '100'),
});

/** `GET /api/v1/resources?kind=&max=&after=` → `{ resources, next }`: what the client may see, by kind and id. `next` is the next page's `after`. */
export function resourceRoutes(
  app: FastifyInstance,
  clients: ApiClients,
  source: ResourceSource | undefined,
): void {
  app.get('/api/v1/resources', async (request) => {
    const query = readBody(listQuery, request.query);
    const client = clients.clientOf(request);
    const { resources, next } = (await Resources.open(source, client)).manager.list(client, query);
    return {
      resources: resources.map((resource) => {
        const { kind, id, type, name, role, channel } = resource;
        return { kind, id, type, name, ...(role !== 'route' && { channel }), ...resource.describe() };
      }),
      next,
    };
  });
}
