import { BlockList, isIPv4, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { Endpoint } from '../../kit/cluster-nodes.ts';
import { dialledName, guessDialledHost } from '../../../transport/net/certificate-hosts.ts';
import type { KafkaConfig } from '../config.ts';
import { listenersOf } from './listeners.ts';

type Addresses = Pick<Socket, 'localAddress' | 'localPort' | 'remoteAddress'>;

/** Reading a connection's certificate is slow, and one request may ask for the address thousands of times. */
const DIALLED = new WeakMap<Addresses, string>();

/** This node's address for each listener that has an advertised host and a known port, by the listener's name. */
export function configuredEndpoints(config: KafkaConfig): ReadonlyMap<string, Endpoint> {
  return new Map(
    listenersOf(config)
      .map((one) => [one.name, { host: one.advertisedHost, port: one.advertisedPort || one.port }] as const)
      .filter(([, { host, port }]) => host !== '' && port !== 0),
  );
}

/** The address of this node for a client that has reached it through `socket`. */
export function advertisedEndpoint(
  config: KafkaConfig,
  { listener, socket }: { readonly listener: string; readonly socket: Addresses },
): Endpoint {
  const { advertisedHost = '', advertisedPort = 0 } =
    listenersOf(config).find(({ name }) => name === listener) ?? {};
  return {
    host: advertisedHost || dialledHost(config, socket),
    port: advertisedPort || (socket.localPort ?? 0),
  };
}

function dialledHost(config: KafkaConfig, socket: Addresses): string {
  const host = DIALLED.get(socket) ?? dialledName(socket) ?? reachedHost(config, socket);
  DIALLED.set(socket, host);
  return host;
}

function reachedHost({ publishedHost }: KafkaConfig, socket: Addresses): string {
  const [local = '', peer = ''] = [socket.localAddress, socket.remoteAddress].map((address) =>
    address?.replace(/^::ffff:/, ''),
  );
  if (publishedHost === '') return guessDialledHost(socket, local);
  const own = Object.values(networkInterfaces())
    .flat()
    .find((one) => one?.address === local && !one.internal);
  return typeof own?.cidr === 'string' && isThroughPublishedPort(peer, own.cidr)
    ? publishedHost
    : guessDialledHost(socket, local);
}

/**
 * Whether a client has come through a port that a container engine publishes. `cidr` is the container's address, as in 172.17.0.2/16.
 * Docker and Podman forward such connections from the gateway, which has the network's first address, or from outside the network.
 * Podman without root forwards them from the container's own address.
 */
export function isThroughPublishedPort(peer: string, cidr: string): boolean {
  const [local = '', bits = ''] = cidr.split('/');
  if (!isIPv4(local) || !isIPv4(peer)) return false;
  const network = new BlockList();
  network.addSubnet(local, Number(bits));
  const hostNumber =
    peer.split('.').reduce((sum, part) => sum * 256 + Number(part), 0) % 2 ** (32 - Number(bits));
  return peer === local || !network.check(peer) || hostNumber === 1;
}
