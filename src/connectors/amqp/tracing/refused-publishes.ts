import type { ChannelName } from '../../../core/channel-name.ts';
import { clientFor, type AccessPolicy } from '../access/access-policy.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { MessageContent, MessageEvents } from '../../../core/ports/observer.ts';
import type { Clients } from '../../kit/access/clients.ts';
import type { KnownNames } from '../../kit/refusals/nearest-name.ts';
import type { Identity } from '../model/clients.ts';
import { channelOf } from '../mapping/queue-channel.ts';
import { REPLY_QUEUE } from '../topology/direct-replies.ts';
import { publishedContent } from '../mapping/event-view.ts';
import { decodeRoute, partsOf } from '../mapping/message-origin.ts';
import type { Topology } from '../topology/topology.ts';
import type { Vhost } from '../topology/vhost.ts';
import { ReplyError } from '../wire/reply.ts';
import { decodeProperties } from '../wire/properties.ts';

export interface RefusalHost {
  readonly events: MessageEvents;
  readonly clients: Clients;
  readonly topology: Topology;
  readonly vhost: Vhost;
  readonly identity: Identity;
  readonly access: AccessPolicy;
}

interface Route {
  readonly exchange: string;
  readonly routingKey: string;
}

interface RefusedPublish extends Pick<MessageContent, 'body' | 'bodyBytes'> {
  readonly route: Route;
  readonly properties: Uint8Array;
}

/** The exchange of a publish. The default exchange has no name of its own in access rules, so the queue that the key names stands for it. */
export function addresseeOf({ exchange, routingKey }: Route): string {
  if (exchange !== '') return exchange;
  return routingKey.startsWith(REPLY_QUEUE) ? REPLY_QUEUE : routingKey || 'amq.default';
}

/** The exchanges that a publish may have been meant for or, with the default exchange, the queues. */
export function knownNames({ topology, vhost, identity, access }: RefusalHost, route: Route): KnownNames {
  const mayKnow = (name: string): boolean =>
    (['write', 'read', 'configure'] as const).some((one) => access.allows(identity, vhost.name, one, name));
  return {
    typed: addresseeOf(route),
    keys: (route.exchange === '' ? vhost.queues : vhost.exchanges).keys(),
    channelOf: (name) => (mayKnow(name) ? channelOf(topology.mapping, vhost.name, name) : undefined),
  };
}

/** Reports a publish that was refused before it was routed. */
export function reportRefusedPublish(
  host: RefusalHost,
  { route, properties, body, bodyBytes }: RefusedPublish,
  caught: unknown,
): void {
  if (!host.events.isObserved) return;
  clientFor(host.clients, host.identity).reportRefused(brokerErrorOf(caught), () => {
    return {
      resource: channelOf(host.topology.mapping, host.vhost.name, addresseeOf(route)),
      messageId: messageIdIn(properties),
      messages: [() => ({ ...publishedContent(body, properties, () => route), bodyBytes })],
      known: () => knownNames(host, route),
    };
  });
}

/** Reports a copy of a routed publish. */
export function reportRefusedCopy(host: RefusalHost, copy: OutgoingMessage, error: BrokerError): void {
  clientFor(host.clients, host.identity).reportRefused(error, () => {
    const queue: ChannelName = host.events.placeNamed(copy.channel)?.resource ?? copy.channel;
    const exchange = copy.provenance?.source;
    const parts = partsOf(copy);
    return {
      resource: exchange ?? queue,
      target: exchange && queue,
      messageId: copy.id,
      messages: parts
        ? [() => publishedContent(copy.body, parts.properties, () => decodeRoute(parts.route))]
        : [],
    };
  });
}

function messageIdIn(properties: Uint8Array): string | undefined {
  try {
    return decodeProperties(properties).messageId;
  } catch {
    // Malformed properties may be why the publish was refused.
    return undefined;
  }
}

function brokerErrorOf(caught: unknown): unknown {
  if (!(caught instanceof ReplyError)) return caught;
  if (caught.cause instanceof BrokerError) return caught.cause;
  const kind = caught.code === 404 ? 'not-found' : caught.code === 403 ? 'forbidden' : 'invalid-argument';
  return new BrokerError(
    kind,
    caught.message + (caught.setting === undefined ? '' : `. See ${caught.setting}`),
  );
}
