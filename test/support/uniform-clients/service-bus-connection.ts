/* Azure's SDK, held to one connection that ends with a `Lifetime`. */
import { createHmac } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { Agent } from 'node:http';
import { Agent as TlsAgent } from 'node:https';
import { ServiceBusAdministrationClient, ServiceBusClient } from '@azure/service-bus';
import type { Endpoint } from './client.ts';
import { addressOf, openSocket, type Lifetime } from './parts.ts';

export const LISTENERS = { listener: 'service-bus' };

const NO_RETRY = { retryOptions: { maxRetries: 0, retryDelayInMs: 100 } };

/** The SDK's own tokens last an hour, and a test clock can be further ahead. */
function lastingSignature(name: string, key: string): string {
  const resource = encodeURIComponent('sb://127.0.0.1');
  const expiry = 9_999_999_999;
  const signature = createHmac('sha256', key).update(`${resource}\n${expiry}`).digest('base64');
  return `SharedAccessSignature sr=${resource}&sig=${encodeURIComponent(signature)}&se=${expiry}&skn=${name}`;
}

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
    const name = login?.user ?? 'nobody';
    const secret = login?.signingKey ?? login?.token ?? 'none';
    const key = `SharedAccessKeyName=${name};SharedAccessKey=${secret}`;
    const credential =
      endpoint.now === undefined ? key : `SharedAccessSignature=${lastingSignature(name, secret)}`;
    this.lifetime = lifetime;
    this.sdk = new ServiceBusClient(`Endpoint=sb://${address};${credential}`, NO_RETRY);
    this.admin = new ServiceBusAdministrationClient(`Endpoint=sb://${address};${key}`, {
      ...NO_RETRY,
      // Unlike the SDK's own agent, these keep no connection open after a request.
      agent: ca === undefined ? new Agent() : new TlsAgent({ ca, host, servername: 'localhost' }),
    });
    if (login !== undefined && endpoint.now !== undefined)
      this.admin.pipeline.addPolicy(
        {
          name: 'lasting signature',
          sendRequest(request, next) {
            request.headers.set('authorization', lastingSignature(name, secret));
            return next(request);
          },
        },
        { afterPhase: 'Sign' },
      );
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
