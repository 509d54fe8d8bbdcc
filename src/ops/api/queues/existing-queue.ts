import type { FastifyRequest } from 'fastify';
import { channelName, type ChannelName } from '../../../core/channel-name.ts';
import type { ApiClients } from '../requests/clients.ts';
import { Resources, type ResourceSource } from '../resources/resources.ts';

/** Throws `not-found`, so that a misspelled name is not taken for an empty queue. Refreshes the queue's counts. */
export async function existingQueue(
  { clients, source }: { readonly clients: ApiClients; readonly source: ResourceSource | undefined },
  request: FastifyRequest,
  name: string,
): Promise<ChannelName> {
  const client = clients.clientOf(request);
  const channel = channelName(name);
  await client.broker.refresh([channel], { waitsForLeader: request.method === 'POST' });
  if (client.broker.queueStats(channel) !== undefined) return channel;
  throw (await Resources.open(source, client)).queueNotFound(channel);
}
