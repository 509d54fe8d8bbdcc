import type { FastifyRequest } from 'fastify';
import { isVisible } from '../../../connectors/kit/resources/resource-manager.ts';
import { channelName } from '../../../core/channel-name.ts';
import { plainQueue } from '../../actions/plain-queue.ts';
import { purgeQueue, type Purge, type Purged } from '../../actions/purge.ts';
import type { ApiClients } from '../requests/clients.ts';
import { Resources, type ResourceSource } from '../resources/resources.ts';
import { existingQueue } from './existing-queue.ts';

/** Purges the queue with this channel name, and reports that in the terms of the resource behind it. */
export async function purgeByName(
  context: { readonly clients: ApiClients; readonly source: ResourceSource | undefined },
  request: FastifyRequest,
  name: string,
  purge: Omit<Purge, 'senderId'>,
): Promise<Purged> {
  const { clients, source } = context;
  const client = clients.clientOf(request);
  client.require('queue', 'read', channelName(name));
  const channel = await existingQueue(context, request, name);
  const found = (await Resources.open(source, client)).manager.find(channel);
  const isOwn = found?.role === 'queue' && found.channel === channel && isVisible(found, client);
  return purgeQueue(client, isOwn ? found : plainQueue(channel), {
    ...purge,
    senderId: clients.senderOf(request),
  });
}
