// Dry runs have a route of their own, because a broker that did not know a parameter for them would act.
import * as v from 'valibot';
import { channelName } from '../../../core/channel-name.ts';
import { invalidArgument } from '../../../core/errors.ts';
import { oneOf, structure, tableOf } from '../../../input/schemas/shapes.ts';
import type { ResourceService } from '../../resources/resource-service.ts';
import type { DryRunnable } from '../../resources/types.ts';
import { readBody } from '../messages/message-json.ts';
import { purgeByName } from '../queues/purge-queue.ts';
import type { ApiClients } from '../requests/clients.ts';
import type { Json } from '../responses/json.ts';
import type { Routes } from '../security/declared-routes.ts';
import { callerOf, DEFINITION_BYTES_MAX } from './resource-requests.ts';
import type { ResourceSource } from './resources.ts';

export const dryRunBody = structure({
  action: oneOf(['create', 'update', 'delete', 'purge']),
  kind: v.optional(v.string()),
  id: v.optional(v.string()),
  queue: v.optional(v.string()),
  definition: v.optional(tableOf(v.unknown())),
  ifEmpty: v.optional(v.boolean()),
  inFlight: v.optional(v.boolean()),
  delayed: v.optional(v.boolean()),
});

type Body = v.InferOutput<typeof dryRunBody>;
type Forms = readonly { readonly needs: readonly (keyof Body)[]; readonly takes: readonly (keyof Body)[] }[];

/** The fields that go together. */
const FORMS: Readonly<Record<Body['action'], Forms>> = {
  create: [{ needs: ['kind', 'definition'], takes: [] }],
  update: [{ needs: ['kind', 'id', 'definition'], takes: [] }],
  delete: [
    { needs: ['kind', 'id'], takes: ['ifEmpty'] },
    { needs: ['queue'], takes: [] },
  ],
  purge: [
    { needs: ['kind', 'id'], takes: ['inFlight'] },
    { needs: ['queue'], takes: ['inFlight', 'delayed'] },
  ],
};

export function dryRunRoute(
  app: Routes,
  clients: ApiClients,
  source: ResourceSource | undefined,
  service: ResourceService,
): void {
  app.post(
    '/api/v1/dry-runs',
    { bodyLimit: DEFINITION_BYTES_MAX },
    async (request): Promise<Json<'ActionReport'>> => {
      const body = readBody(dryRunBody, request.body);
      requireForm(body);
      const { action, queue, inFlight = false, delayed = true } = body;
      if (action === 'purge' && queue !== undefined)
        return (await purgeByName({ clients, source }, request, queue, { inFlight, delayed, dryRun: true }))
          .report;
      // The schema's copy of the definition would round its numbers.
      const { definition = {} } = request.body as Body;
      return service.dryRun(callerOf(clients, request), requestOf({ ...body, definition }));
    },
  );
}

function requireForm({ action, ...fields }: Body): void {
  const given = Object.entries(fields).flatMap(([name, value]) => (value === undefined ? [] : name));
  const fits = ({ needs, takes }: Forms[number]): boolean =>
    needs.every((name) => given.includes(name)) &&
    given.every((name) => [...needs, ...takes].includes(name as keyof Body));
  if (FORMS[action].some(fits)) return;
  const forms = FORMS[action].map(({ needs, takes }) =>
    [...needs, ...takes.map((name) => `[${name}]`)].join(', '),
  );
  throw invalidArgument(`The dry run of '${action}' takes the fields ${forms.join('; or ')}.`);
}

function requestOf(body: Body): DryRunnable {
  const { action, kind = '', id = '', queue, definition = {}, ifEmpty = false, inFlight = false } = body;
  const key = { kind, id };
  if (queue !== undefined) return { do: 'delete-queue', channel: channelName(queue), force: true };
  if (action === 'create') return { do: action, kind, definition };
  if (action === 'update') return { do: action, key, changes: definition };
  return action === 'delete' ? { do: action, key, ifEmpty } : { do: action, key, inFlight };
}
