import type { Socket } from 'node:net';
import { holderOf, linkHolder } from '../../base/memory/holder.ts';
import type { ConsumerConnection } from '../../core/ports/observer.ts';
import { connectionId, peerAddress } from './client-connection.ts';
import { UNKNOWN_HOST, type Origin } from '../../core/access/resource.ts';
import { noteForwarded } from '../../core/ports/forwarding-nodes.ts';
import { ForwardedSocket } from './forwarded-socket.ts';

/** A client's name for its connection or its library is cut to this length. */
const TEXT_LENGTH_MAX = 200;
/** Most channels that a connection remembers having taken messages from. */
const CHANNELS_MAX = 100;

/** A listener as the list of connections names it. */
export interface ListenerName {
  readonly listener: string;
  /** In a cluster with several partitions: this node. */
  readonly node?: string | undefined;
}

export type ClientTexts = Pick<ConsumerConnection, 'name' | 'library'>;

interface Accepted {
  readonly name: ListenerName;
  readonly number: number;
  connection?: ConsumerConnection;
}

const sockets = new WeakMap<Socket, Accepted>();
const described = new WeakMap<ConsumerConnection, WeakRef<Socket>>();
const channels = new WeakMap<ConsumerConnection, Set<string>>();

/** Called by the listener that has accepted a socket. */
export function noteAccepted(socket: Socket, name: ListenerName, number: number): void {
  sockets.set(socket, { name, number });
}

export function describeConnection(id: string, address: string, texts: ClientTexts): ConsumerConnection {
  return { id, address, name: shortened(texts.name), library: shortened(texts.library) };
}

/** Describes a socket's connection the first time that it is needed. Undefined if its listener has no name. */
export function connectionOf(socket: Socket, textsOf: () => ClientTexts): ConsumerConnection | undefined {
  const accepted = sockets.get(socket);
  if (accepted === undefined) return undefined;
  const { name, number } = accepted;
  if (accepted.connection !== undefined) return accepted.connection;
  accepted.connection = describeConnection(
    connectionId(name.listener, number, name.node),
    peerAddress(socket.remoteAddress, socket.remotePort),
    textsOf(),
  );
  linkHolder(accepted.connection, holderOf(socket));
  if (socket instanceof ForwardedSocket && socket.accepter !== undefined)
    noteForwarded(accepted.connection, socket.accepter);
  // Traces keep a description long after its socket has closed.
  described.set(accepted.connection, new WeakRef(socket));
  return accepted.connection;
}

/** Undefined for a connection that another node has accepted. */
export function socketOf(connection: ConsumerConnection | undefined): Socket | undefined {
  return connection && described.get(connection)?.deref();
}

/** The connection of an HTTP request, whose library is its User-Agent. */
export function connectionOfRequest(request: {
  readonly socket: Socket;
  header(name: string): string | undefined;
}): ConsumerConnection | undefined {
  return connectionOf(request.socket, () => ({ library: request.header('user-agent') }));
}

/** Returns `connection`, after noting that it takes messages from a channel. The list of connections then finds it by that channel. */
export function takingFrom(
  channel: string,
  connection: ConsumerConnection | undefined,
): ConsumerConnection | undefined {
  if (connection === undefined) return undefined;
  const known = channels.get(connection);
  if (known === undefined) channels.set(connection, new Set([channel]));
  else if (!known.has(channel) && known.add(channel).size > CHANNELS_MAX)
    known.delete(known.values().next().value as string);
  return connection;
}

/** The channels that `takingFrom` has noted. */
export function channelsOf(connection: ConsumerConnection | undefined): readonly string[] {
  return [...((connection && channels.get(connection)) ?? [])];
}

/** Undefined until the connection has been described. */
export function knownConnectionOf(socket: Socket): ConsumerConnection | undefined {
  return sockets.get(socket)?.connection;
}

function shortened(text: string | undefined): string | undefined {
  // The text is copied, because a slice would keep the whole request alive.
  return text === undefined || text === ''
    ? undefined
    : Buffer.from(text.slice(0, TEXT_LENGTH_MAX)).toString();
}

const origins = new WeakMap<Socket | ConsumerConnection, Origin>();

/** Where a socket's requests come from. `protocol` replaces the name of its listener. */
export function originOfSocket(socket: Socket, protocol = sockets.get(socket)?.name.listener ?? ''): Origin {
  const known = origins.get(socket);
  if (known?.protocol === protocol) return known;
  const origin = { protocol, address: (socket.remoteAddress ?? '').replace(/^::ffff:/, '') };
  origins.set(socket, origin);
  return origin;
}

/** The same for a connection that another node may have accepted. */
export function originOfConnection(connection: ConsumerConnection | undefined): Origin {
  if (connection === undefined) return UNKNOWN_HOST;
  const known = origins.get(connection);
  if (known !== undefined) return known;
  const origin = {
    protocol: connection.id.replace(/-\d+(@.*)?$/, ''),
    address: connection.address.replace(/^\[|\]?:\d+$/g, ''),
  };
  origins.set(connection, origin);
  return origin;
}
