import * as v from 'valibot';
import { structure } from '../../../input/schemas/shapes.ts';
import type { Pauses } from '../../pauses/pauses.ts';
import type { ResourceKey } from '../../resources/types.ts';
import { readBody } from '../messages/message-json.ts';
import type { ApiClients } from '../requests/clients.ts';
import { callerOf } from '../resources/resource-requests.ts';
import type { Routes } from '../security/declared-routes.ts';

export const pauseBody = structure({ dryRun: v.optional(v.boolean(), false) });

export function pauseRoutes(app: Routes, clients: ApiClients, pauses: Pauses): void {
  for (const action of ['pause', 'resume'] as const)
    app.post<{ Params: ResourceKey }>(`/api/v1/resources/:kind/:id/${action}`, (request) => {
      const { kind, id } = request.params;
      const { dryRun } = readBody(pauseBody, request.body ?? {});
      return pauses.run({ caller: callerOf(clients, request), key: { kind, id }, action, dryRun });
    });
}
