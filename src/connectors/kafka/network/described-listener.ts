import { isIPv6 } from 'node:net';
import type { Endpoint } from '../../kit/cluster-nodes.ts';
import type { KafkaConfig } from '../config.ts';
import { listenersOf } from './listeners.ts';

/** A listener in the notation of Kafka's broker settings. */
export interface DescribedListener {
  readonly advertised: string;
  readonly bound: string;
  readonly protocolMap: string;
}

interface Reached {
  readonly listener: string;
  readonly socket: { readonly localPort?: number | undefined };
  readonly login: { readonly isRequired: boolean };
}

/** Only the listener that the client has reached is described, because the others' addresses may depend on who connects to them. */
export function describeListener(
  config: KafkaConfig,
  { listener, socket, login }: Reached,
  { host, port }: Endpoint,
): DescribedListener {
  const listeners = listenersOf(config);
  const index = listeners.findIndex(({ name }) => name === listener);
  const transport = listeners[index]?.hasTls === true ? 'SSL' : 'PLAINTEXT';
  const protocol = listeners[index]?.protocol ?? (login.isRequired ? `SASL_${transport}` : transport);
  const name = config.listeners[index]?.name ?? protocol;
  return {
    advertised: `${name}://${isIPv6(host) ? `[${host}]` : host}:${port}`,
    bound: `${name}://:${socket.localPort ?? port}`,
    protocolMap: `${name}:${protocol}`,
  };
}
