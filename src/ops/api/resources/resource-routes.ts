import type { FastifyRequest } from 'fastify';
import * as v from 'valibot';
import { showsChannel } from '../../../connectors/kit/resources/resource-manager.ts';
import { oneOf, structure, tableOf } from '../../../input/schemas/shapes.ts';
import type { ClusterHistory } from '../../history/cluster-history.ts';
import type { Pauses } from '../../pauses/pauses.ts';
import { problemListOf } from '../../problems/list.ts';
import type { ResourceService } from '../../resources/resource-service.ts';
import { SORT_KEYS, type Changed, type ResourceKey, type ResourceRequest } from '../../resources/types.ts';
import type { ApiClients } from '../requests/clients.ts';
import { readBody, wholeInQuery } from '../messages/message-json.ts';
import { Resources, type ResourceSource } from './resources.ts';
import type { Json } from '../responses/json.ts';
import { dryRunRoute } from './dry-run-route.ts';
import { callerOf, DEFINITION_BYTES_MAX, reportQuery, wantsReport } from './resource-requests.ts';
import type { Routes } from '../security/declared-routes.ts';
import { requireNeeds } from '../../../connectors/kit/access/declarations.ts';
import { administrator } from '../../../connectors/kit/access/administrator.ts';

/** Most resources in one response. */
const RESOURCES_PER_ANSWER_MAX = 1000;
/** Most nodes in a topology, and most edges between its focus and a node. */
const TOPOLOGY_NODES_MAX = 2000;
const TOPOLOGY_DEPTH_MAX = 10;
/** The largest message that the store takes, in Base64. */
const MIGRATION_BYTES_MAX = 136 * 1024 * 1024;

/** Any of these parameters selects the list that is searched, sorted and counted. */
const SEARCH_PARAMETERS = ['search', 'protocol', 'role', 'sort', 'order', 'offset', 'nested'];

const text = v.string('may be given only once');
const commaList = v.pipe(
  text,
  v.transform((list) => list.split(',')),
);
const pageSize = v.optional(wholeInQuery(1, RESOURCES_PER_ANSWER_MAX), '100');

export const cursorQuery = v.object({
  kind: v.optional(v.string()),
  after: v.optional(v.string()),
  max: pageSize,
});
export const searchQuery = v.object({
  search: v.optional(text, ''),
  kind: v.optional(commaList),
  protocol: v.optional(commaList),
  role: v.optional(v.pipe(commaList, v.array(oneOf(['queue', 'topic', 'route', 'reader'])))),
  nested: v.optional(oneOf(['true', 'false'])),
  sort: v.optional(oneOf(SORT_KEYS), 'name'),
  order: v.optional(oneOf(['asc', 'desc']), 'asc'),
  offset: v.optional(wholeInQuery(0), '0'),
  max: pageSize,
  after: v.optional(v.never('cannot be combined with searching or sorting. Use offset')),
});
export const topologyQuery = v.object({
  search: v.optional(text),
  focus: v.optional(text),
  paths: v.optional(oneOf(['true', 'false'])),
  depth: v.optional(wholeInQuery(0, TOPOLOGY_DEPTH_MAX)),
  max: v.optional(wholeInQuery(1, TOPOLOGY_NODES_MAX), '500'),
});
export const problemsQuery = v.object({
  search: v.optional(text),
  max: v.optional(wholeInQuery(1, TOPOLOGY_NODES_MAX), '100'),
});
export const deleteQuery = v.object({
  ifEmpty: v.optional(oneOf(['true', 'false']), 'false'),
  ...reportQuery.entries,
});
export const purgeBody = structure({ inFlight: v.optional(v.boolean(), false) });

interface OfResource {
  Params: ResourceKey;
}

export interface ResourceAdmin {
  readonly service: ResourceService;
  readonly history: ClusterHistory;
  readonly pauses: Pauses;
}

export function resourceRoutes(
  app: Routes,
  clients: ApiClients,
  source: ResourceSource | undefined,
  admin: ResourceAdmin | undefined,
): void {
  const run = async (request: FastifyRequest, what: ResourceRequest): Promise<unknown> =>
    admin?.service.run(callerOf(clients, request), what);

  listRoute(app, clients, source, admin);
  if (admin === undefined) return;
  migrationRoute(app, clients, admin);
  dryRunRoute(app, clients, source, admin.service);

  const defining = { bodyLimit: DEFINITION_BYTES_MAX };
  app.get('/api/v1/resource-kinds', (request) => run(request, { do: 'kinds' }));
  app.post<{ Params: { kind: string } }>('/api/v1/resources/:kind', defining, async (request, reply) => {
    const creation = { do: 'create', kind: request.params.kind, definition: request.body } as const;
    const { existed, ...answer } = (await run(request, {
      ...creation,
      report: wantsReport(request),
    })) as Changed;
    return reply.status(existed === true ? 200 : 201).send(answer);
  });
  app.get<OfResource>('/api/v1/resources/:kind/:id', (request) =>
    run(request, { do: 'get', key: request.params }),
  );
  app.patch<OfResource>('/api/v1/resources/:kind/:id', defining, (request) =>
    run(request, {
      do: 'update',
      key: request.params,
      changes: readBody(tableOf(v.unknown()), request.body),
      report: wantsReport(request),
    }),
  );
  app.delete<OfResource>('/api/v1/resources/:kind/:id', async (request, reply) => {
    const ifEmpty = readBody(deleteQuery, request.query).ifEmpty === 'true';
    const deletion = { do: 'delete', key: request.params, ifEmpty, report: wantsReport(request) } as const;
    const { report } = ((await run(request, deletion)) ?? {}) as Partial<Changed>;
    return report === undefined ? reply.status(204).send() : ({ report } satisfies Json<'DeletedResource'>);
  });
  app.post<OfResource>('/api/v1/resources/:kind/:id/purge', (request) =>
    run(request, {
      do: 'purge',
      key: request.params,
      ...readBody(purgeBody, request.body),
      report: wantsReport(request),
    }),
  );
  app.get<OfResource>('/api/v1/resources/:kind/:id/history', (request) =>
    run(request, { do: 'history', key: request.params }),
  );
  app.get('/api/v1/history', (request) => admin.history.totalPoints(clients.clientOf(request).principal));
  app.get('/api/v1/topology', (request) =>
    run(request, { do: 'topology', query: readBody(topologyQuery, request.query) }),
  );
  app.get('/api/v1/problems', async (request) => {
    const query = { ...readBody(problemsQuery, request.query), onlyProblems: true } as const;
    return problemListOf((await run(request, { do: 'topology', query })) as Json<'Topology'>);
  });
}

function listRoute(
  app: Routes,
  clients: ApiClients,
  source: ResourceSource | undefined,
  admin: ResourceAdmin | undefined,
): void {
  app.get<{ Querystring: Record<string, unknown> }>('/api/v1/resources', async (request) => {
    const { query } = request;
    if (
      admin !== undefined &&
      (SEARCH_PARAMETERS.some((name) => name in query) || query['kind'] === 'alias')
    ) {
      const search = readBody(searchQuery, query);
      const protocol = search.protocol?.flatMap((word) => source?.protocols.select(word)?.protocols ?? word);
      return admin.service.run(callerOf(clients, request), { do: 'list', query: { ...search, protocol } });
    }
    const page = readBody(cursorQuery, query);
    const client = clients.clientOf(request);
    const { manager } = await Resources.open(source, client);
    const complete = await manager.withReaders(({ kind }) => ((page.kind ?? kind) === kind ? {} : undefined));
    const { resources, next } = complete.list(client, page);
    return {
      resources: resources.map((resource) => {
        const { kind, id, type, name, channel } = resource;
        return { kind, id, type, name, ...(showsChannel(resource) && { channel }), ...resource.describe() };
      }),
      next,
    } satisfies Json<'ResourceCursorPage'>;
  });
}

function migrationRoute(app: Routes, clients: ApiClients, { service }: ResourceAdmin): void {
  app.post<{ Params: { product: string; step: string } }>(
    '/api/v1/migrations/:product/:step',
    {
      bodyLimit: MIGRATION_BYTES_MAX,
      // Its declared rights are checked only after the body has been read.
      preParsing: async (request) => {
        requireNeeds(clients.clientOf(request), administrator, request);
      },
    },
    (request) =>
      service.run(callerOf(clients, request), { do: 'migrate', ...request.params, body: request.body }),
  );
}
