import { peerAddress, type ClientConnection } from '../../../transport/net/client-connection.ts';
import { fieldToJson } from '../mapping/json-headers.ts';
import { ReplyError } from '../wire/reply.ts';
import type { ConnectionContext } from './context.ts';
import { channelsOf } from '../../../transport/net/consumer-connection.ts';

/** The connections that have completed their handshake, for the admin API. */
export function* clientConnections({ connections }: ConnectionContext): Iterable<ClientConnection> {
  for (const connection of connections.values()) {
    const info = connection.info();
    if (info === undefined) continue;
    const { identity, clientProperties, channels } = info.session;
    const name = clientProperties.get('connection_name');
    const consumers = channels.all().flatMap((channel) => [...channel.consumers.values()]);
    yield {
      id: info.id,
      protocol: info.listener,
      peer: peerAddress(info.peerHost, info.peerPort),
      user: identity.user,
      name: name && String(fieldToJson(name)),
      library: info.session.connection.library,
      connectedAt: info.connectedAt,
      bytesIn: info.bytesRead,
      bytesOut: info.bytesWritten,
      pauseReasons: info.pauseReasons,
      consumes: [
        ...new Set([
          ...consumers.map(({ options }) => options.queue.channel),
          ...channelsOf(info.session.connection),
        ]),
      ],
      close: (reason) => connection.closeConnection(new ReplyError(320, reason), undefined),
    };
  }
}
