// The subjects of the schema registry. These routes only read, on the node that receives them.
import type { FastifyRequest } from 'fastify';
import * as v from 'valibot';
import { inSlices } from '../../../base/slices.ts';
import type { ApiClients } from '../requests/clients.ts';
import { readBody, wholeInQuery } from '../messages/message-json.ts';
import { Resources, type ResourceSource } from './resources.ts';
import type { Json } from '../responses/json.ts';
import type { Routes } from '../security/declared-routes.ts';

/** Most subjects in one response. */
const SUBJECTS_PER_ANSWER_MAX = 1000;

export const subjectsQuery = v.object({
  search: v.optional(v.string('may be given only once'), ''),
  offset: v.optional(wholeInQuery(0), '0'),
  max: v.optional(wholeInQuery(1, SUBJECTS_PER_ANSWER_MAX), '100'),
});

export const versionQuery = v.object({ version: v.optional(wholeInQuery(1, 2 ** 31 - 1)) });

export function subjectRoutes(app: Routes, clients: ApiClients, source: ResourceSource | undefined): void {
  const open = async (request: FastifyRequest) => {
    const client = clients.clientOf(request);
    return { client, schemas: (await Resources.open(source, client)).manager.schemas };
  };

  app.get('/api/v1/subjects', async (request): Promise<Json<'SubjectPage'>> => {
    const { search, offset, max } = readBody(subjectsQuery, request.query);
    const { client, schemas } = await open(request);
    const wanted = search.toLowerCase();
    const names: string[] = [];
    await inSlices(await schemas.subjectNames(client), (name) => {
      if (name.toLowerCase().includes(wanted)) names.push(name);
    });
    const subjects = [];
    for (const name of names.slice(offset, offset + max)) subjects.push(await schemas.describe(client, name));
    return { subjects, total: names.length, externalUrl: schemas.externalUrl };
  });

  app.get<{ Params: { subject: string } }>(
    '/api/v1/subjects/:subject',
    async (request): Promise<Json<'SubjectVersion'>> => {
      const { version } = readBody(versionQuery, request.query);
      const { client, schemas } = await open(request);
      return schemas.version(client, request.params.subject, version);
    },
  );
}
