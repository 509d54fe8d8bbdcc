/* What the clients on grpc-js share. */
import { credentials, status, type ChannelCredentials } from '@grpc/grpc-js';
import type { Endpoint } from './client.ts';
import { KEEP_ALIVE_MS, type Lifetime } from './parts.ts';

/** A broker that shuts down may end a stream with OK. */
const RETRYABLE_CODES = [status.OK, status.RESOURCE_EXHAUSTED, status.UNAVAILABLE];
/** The statuses that grpc-js makes up when a connection breaks or stays silent. */
const BROKEN =
  /Call cancelled|Call ended without gRPC status|Deadline exceeded after|internal client error|Write error/;

/** A closed channel lets its calls finish. Only its credentials see the socket, so they destroy it when `lifetime` ends. */
export function credentialsOf({ authority }: Endpoint, lifetime: Lifetime): ChannelCredentials {
  const made =
    authority === undefined ? credentials.createInsecure() : credentials.createSsl(Buffer.from(authority));
  const createConnector = made._createSecureConnector.bind(made);
  made._createSecureConnector = (target, options, callCredentials) => {
    const named = { ...options, 'grpc.ssl_target_name_override': 'localhost' };
    const connector = createConnector(target, named, callCredentials);
    const connect = connector.connect.bind(connector);
    connector.connect = async (socket) => {
      const connected = await connect(socket.setKeepAlive(true, KEEP_ALIVE_MS));
      lifetime.onEnd(() => setImmediate(() => connected.socket.destroy()));
      return connected;
    };
    return connector;
  };
  return made;
}

export function isRetryableInGrpc(error: unknown): boolean {
  const { code } = error as { code?: status | string };
  return typeof code !== 'number' || RETRYABLE_CODES.includes(code) || BROKEN.test(String(error));
}
