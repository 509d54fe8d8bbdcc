import type { ChannelName } from '../../../core/channel-name.ts';
import { nativeText } from '../errors.ts';
import { nanoseconds } from '../queue-message-mapping.ts';
import { OWN_TEXTS } from '../error-texts.ts';
import { channelProblem, queueNameProblem } from '../rules.ts';
import type { ClientService, NativeService } from '../service.ts';
import type { OutgoingResponse, Request } from '../wire/messages.ts';
import { CHANNEL_KIND, channelKey, KIND_OF, isChannelType, type ChannelType } from './channel-types.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { CHANNEL_RIGHTS } from '../rights.ts';

/** Queries to this channel are answered by the broker itself. */
export const MANAGEMENT_CHANNEL = 'kubemq.cluster.internal.requests';

const LIST = 'list-channels';

type ChannelService = Pick<NativeService, 'broker' | 'clock' | 'placement' | 'prefixOf'> & {
  readonly client: Client;
};

/**
 * Channel management. The metadata names the action (`create-channel`, `delete-channel` or
 * `list-channels`), and the tags name the channel. A failure is reported as Executed=false with a
 * text. Creating an existing channel or deleting a missing one succeeds. Live channels need not be
 * created, but a created one is listed before its first use.
 */
export async function manageChannels(service: ClientService, request: Request): Promise<OutgoingResponse> {
  try {
    const body = await run(service, request);
    return answer(service, request, { executed: true, body });
  } catch (caught) {
    service.counters.requests_refused++;
    const error = caught instanceof ManagementError ? caught.message : nativeText(caught);
    // Older clients parse the body as a list even when Executed is false, and crash if it is not
    // one.
    const body = request.metadata === LIST ? Buffer.from('[]') : undefined;
    return answer(service, request, { executed: false, error, body });
  }
}

/** An invalid channel management request. */
export class ManagementError extends Error {}

type ManagementRequest = (
  service: ClientService,
  tags: ReadonlyMap<string, string>,
) => Promise<Uint8Array | undefined>;

/** The handlers, by the metadata of the request. */
const REQUESTS: Readonly<Record<string, ManagementRequest>> = {
  'create-channel': (service, tags) => createChannel(service, typeOf(tags), tags.get('channel') ?? ''),
  'delete-channel': (service, tags) => deleteChannel(service, typeOf(tags), tags.get('channel') ?? ''),
  [LIST]: async ({ channelLists }, tags) => {
    // The Go SDK, and so KubeMQ's scaler for KEDA, sends the second tag.
    const search = tags.get('channel_search') ?? tags.get('search') ?? '';
    const list = await channelLists.list(typeOf(tags), search);
    if (typeof list === 'string') throw new ManagementError(list);
    return Buffer.from(JSON.stringify(list));
  },
} satisfies Record<keyof typeof CHANNEL_RIGHTS, ManagementRequest>;

async function run(service: ClientService, { metadata, tags }: Request): Promise<Uint8Array | undefined> {
  const request = Object.hasOwn(REQUESTS, metadata) ? REQUESTS[metadata] : undefined;
  if (request === undefined) throw new ManagementError(OWN_TEXTS.managementUnknown);
  return request(service, tags);
}

function typeOf(tags: ReadonlyMap<string, string>): ChannelType {
  const type = tags.get('channel_type') ?? '';
  if (isChannelType(type)) return type;
  throw new ManagementError(OWN_TEXTS.channelType);
}

function check(type: ChannelType, channel: string): ChannelName {
  const problem = type === 'queues' ? queueNameProblem(channel) : channelProblem(channel);
  if (problem !== undefined) throw new ManagementError(problem);
  return channel as ChannelName;
}

export async function createChannel(
  service: ChannelService,
  type: ChannelType,
  name: string,
): Promise<undefined> {
  const { broker, client, clock, placement } = service;
  const channel = check(type, name);
  // Checked even if the channel exists, or any client could find out whether it does.
  requireNeeds(client, CHANNEL_RIGHTS['create-channel'].needs, { kind: KIND_OF[type], channel });
  // A repeated creation must not need the controller. Without partitions, it waits until the first one is durable.
  switch (type) {
    case 'queues':
      if (placement.isPartitioned && broker.queueStats(channel) !== undefined) return;
      await broker.change([{ do: 'create-queue', channel, ifMissing: true }]);
      return;
    case 'events_store':
      if (placement.isPartitioned && broker.logStats(channel) !== undefined) return;
      await broker.change([{ do: 'create-log', channel, ifMissing: true }]);
      return;
    default: {
      const key = channelKey(type, channel);
      if (broker.registry.get(CHANNEL_KIND, key) !== undefined) return;
      await broker.change([{ do: 'put', kind: CHANNEL_KIND, key, value: { createdAt: clock.now() } }]);
    }
  }
}

export async function deleteChannel(
  { broker, client, prefixOf }: ChannelService,
  type: ChannelType,
  name: string,
  ifEmpty = false,
): Promise<undefined> {
  const channel = check(type, name);
  // Checked first, so that only a client that may delete an alias learns what it points to.
  requireNeeds(client, CHANNEL_RIGHTS['delete-channel'].needs, { kind: KIND_OF[type], channel });
  const real = broker.resolve(channel);
  if (prefixOf(real) !== undefined) throw new ManagementError(OWN_TEXTS.foreignChannel(name));
  switch (type) {
    case 'queues':
      await broker.change([{ do: 'delete-queue', channel, ifEmpty }]);
      return;
    case 'events_store':
      await broker.change([{ do: 'delete-log', channel, ifEmpty }]);
      return;
    default: {
      const key = channelKey(type, channel);
      if (broker.registry.get(CHANNEL_KIND, key) !== undefined) {
        await broker.change([{ do: 'remove', kind: CHANNEL_KIND, key }]);
      }
      broker.live.forget(type, channel);
    }
  }
}

function answer(service: NativeService, request: Request, outcome: OutgoingResponse): OutgoingResponse {
  return {
    clientId: request.clientId,
    requestId: request.requestId === '' ? service.ids.uuid() : request.requestId,
    timestamp: nanoseconds(service.clock.now()),
    ...outcome,
  };
}
