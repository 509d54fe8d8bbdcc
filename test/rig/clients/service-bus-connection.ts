/* Azure's SDK, held to one connection that ends with a `Lifetime`. */
import { setMaxListeners } from 'node:events';
import { Agent } from 'node:http';
import { Agent as TlsAgent } from 'node:https';
import { ServiceBusAdministrationClient, ServiceBusClient } from '@azure/service-bus';
import type { Endpoint } from './client.js';
import { addressOf, openSocket, type Lifetime } from './parts.js';

export const LISTENERS = { listener: 'service-bus' };

const NO_RETRY = { retryOptions: { maxRetries: 0, retryDelayInMs: 100 } };
/** The SDK's own tokens last an hour, and a test clock can be further ahead. */
const LASTING_SIGNATURE = 'SharedAccessSignature sr=sb%3A%2F%2F127.0.0.1&sig=any&se=9999999999&skn=nobody';

/** Each pending settlement has a timer of a minute, which the SDK never stops. */
type Links = Record<string, { readonly _deliveryDispositionMap: Map<number, { timer: NodeJS.Timeout }> }>;

/** The SDK has no option for a socket or a certificate authority, and always replaces a broken connection. */
interface ConnectionContext {
  readonly connection: { readonly options: object };
  readonly messageReceivers: Links;
  readonly messageSessions: Links;
  refreshConnection(): void;
}

export class ServiceBusConnection {
  readonly sdk: ServiceBusClient;
  readonly admin: ServiceBusAdministrationClient;
  readonly lifetime: Lifetime;
  readonly #ended = new AbortController();

  constructor(endpoint: Endpoint, lifetime: Lifetime) {
    const { host, port } = addressOf(endpoint, LISTENERS);
    const { authority: ca, login } = endpoint;
    const address = ca === undefined ? `${host}:${port};UseDevelopmentEmulator=true` : `localhost:${port}`;
    const key = `SharedAccessKeyName=${login?.user ?? 'nobody'};SharedAccessKey=${login?.signingKey ?? login?.token ?? 'none'}`;
    const credential =
      login === undefined && endpoint.now !== undefined ? `SharedAccessSignature=${LASTING_SIGNATURE}` : key;
    this.lifetime = lifetime;
    this.sdk = new ServiceBusClient(`Endpoint=sb://${address};${credential}`, NO_RETRY);
    this.admin = new ServiceBusAdministrationClient(`Endpoint=sb://${address};${key}`, {
      ...NO_RETRY,
      // Unlike the SDK's own agent, these keep no connection open after a request.
      agent: ca === undefined ? new Agent() : new TlsAgent({ ca, host, servername: 'localhost' }),
    });
    const context = (this.sdk as unknown as { _connectionContext: ConnectionContext })._connectionContext;
    context.refreshConnection = () => undefined;
    Object.assign(context.connection.options, {
      connect: (_port: number, _host: string, _options: object, onConnect: () => void) =>
        openSocket(endpoint, LISTENERS, lifetime).once(
          ca === undefined ? 'connect' : 'secureConnect',
          onConnect,
        ),
    });
    setMaxListeners(0, this.#ended.signal);
    lifetime.onEnd(() => {
      for (const link of Object.values({ ...context.messageReceivers, ...context.messageSessions }))
        for (const { timer } of link._deliveryDispositionMap.values()) clearTimeout(timer);
      // The SDK must see the socket's end first, or it would wait for the broker to close each link.
      setImmediate(() => {
        this.#ended.abort();
        this.sdk.close().catch(() => undefined);
      });
    });
  }

  /** Makes a call of the SDK. Without these options, its timers would outlast the connection by a minute. */
  run<T>(call: (options: { abortSignal: AbortSignal }) => Promise<T>): Promise<T> {
    return this.lifetime.run(() => call({ abortSignal: this.#ended.signal }));
  }
}
