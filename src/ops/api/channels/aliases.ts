import * as v from 'valibot';
import type { ApiClients } from '../requests/clients.ts';
import { structure } from '../../../input/schemas/shapes.ts';
import { channelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { setAlias } from '../../set-alias.ts';
import { readBody } from '../messages/message-json.ts';
import type { ResourceSource } from '../resources/resources.ts';
import type { Json } from '../responses/json.ts';
import type { Routes } from '../security/declared-routes.ts';

export const newAlias = structure({ alias: v.string(), channel: v.string() });

export function aliasRoutes(app: Routes, clients: ApiClients, source: ResourceSource | undefined): void {
  app.get('/api/v1/aliases', async (request): Promise<Json<'AliasList'>> => {
    const broker = clients.brokerOf(request);
    await broker.refresh([]);
    return { aliases: broker.aliases() };
  });

  app.post('/api/v1/aliases', async (request, reply) => {
    const { alias, channel } = readBody(newAlias, request.body);
    await setAlias(clients.brokerOf(request), { alias, channel }, await source?.open());
    return reply.status(201).send({ alias, channel } satisfies Json<'Alias'>);
  });

  app.delete<{ Params: { alias: string } }>('/api/v1/aliases/:alias', async (request, reply) => {
    const broker = clients.brokerOf(request);
    const alias = channelName(request.params.alias);
    await broker.refresh([]);
    if (!broker.aliases(alias).some((known) => known.alias === alias)) {
      if (broker.resolve(alias) !== alias)
        clients.clientOf(request).noteRefusal({ kind: 'queue', access: 'manage', channel: alias });
      throw new BrokerError('not-found', `Alias '${alias}' does not exist.`);
    }
    await broker.change([{ do: 'remove-alias', alias }]);
    return reply.status(204).send();
  });
}
