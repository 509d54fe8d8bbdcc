import * as v from 'valibot';
import { filledText, structure, tableOf, textLike } from '../../../input/schemas/shapes.ts';
import type { ResourceService } from '../../resources/resource-service.ts';
import { readBody } from '../messages/message-json.ts';
import type { ApiClients } from '../requests/clients.ts';
import type { Routes } from '../security/declared-routes.ts';
import { callerOf } from './resource-requests.ts';

/** About 100,000 resources. */
const DECLARATIONS_BYTES_MAX = 16 * 1024 * 1024;
const FILES_MAX = 1_000;
const PATH_CHARS_MAX = 4_096;

const file = structure({
  name: textLike(/^[^(].{0,254}$/, 'up to 255 characters, of which the first is no parenthesis'),
  path: v.optional(v.pipe(filledText, v.maxLength(PATH_CHARS_MAX))),
  lists: tableOf(v.array(v.string())),
  gaps: v.optional(structure({ needs: v.array(v.string()), isIncomplete: v.boolean() })),
});

export const declarationsBody = structure({
  files: v.pipe(v.array(file), v.nonEmpty(), v.maxLength(FILES_MAX)),
  prune: v.optional(v.boolean(), false),
});

export function declarationRoutes(app: Routes, clients: ApiClients, service: ResourceService): void {
  const options = { bodyLimit: DECLARATIONS_BYTES_MAX };
  for (const action of ['plan', 'apply'] as const)
    app.post(`/api/v1/declarations/${action}`, options, (request) =>
      service.declare([
        callerOf(clients, request),
        { do: action, ...readBody(declarationsBody, request.body) },
      ]),
    );
  app.get<{ Params: { id: string } }>('/api/v1/declarations/runs/:id', (request) =>
    service.declare([callerOf(clients, request), { do: 'poll', id: request.params.id }]),
  );
}
