import type { Clients, ProtocolClient } from '../access/clients.ts';
import { nameOf } from '../../../core/access/principal.ts';
import type {
  BidiCall,
  BidiHandler,
  ServerStreamCall,
  ServiceHandlers,
  UnaryCall,
} from '../../../transport/grpc/service-calls.ts';
import type { ServiceDefinition } from '../../../transport/grpc/service-definition.ts';
import type { GrpcStatus } from '../../../transport/grpc/status-codes.ts';
import {
  ANONYMOUS,
  clientIdOf,
  shownToken,
  watchShown,
  type Identity,
  type Shown,
} from '../access/identity.ts';
import { TokenBoundCall } from '../../../transport/grpc/token-bound-call.ts';
import { originOfConnection, socketOf } from '../../../transport/net/consumer-connection.ts';
import type { Pause, Quota, Sent } from '../quotas/quota.ts';
import { InterceptedCall } from './intercepted-call.ts';
import { UNKNOWN_HOST } from '../../../core/access/resource.ts';

export interface ClientHandlersOptions {
  readonly service: ServiceDefinition;
  readonly clients: Clients;
  readonly identity: Identity;
  /** Whether a client certificate can supply the client's identity. */
  readonly certificates: boolean;
  /** The handlers that serve one client, with its broker. */
  readonly handlersOf: (client: ProtocolClient) => ServiceHandlers;
  /** Methods that need no authentication. */
  readonly open?: ReadonlySet<string>;
  /** The status of a call that is refused. */
  readonly refusal: (caught: unknown) => GrpcStatus;
  /** Throws if the client may not make this request. Not called for request streams. */
  readonly check?: (client: ProtocolClient, method: string, request: unknown) => void;
  /** What a request counts for its user's quota. Undefined if it sends no message. */
  readonly sentBy?: (method: string, request: unknown) => Sent | undefined;
  /** The client id that a request claims. It is trusted only if the client is not authenticated. */
  readonly claimed?: (request: unknown) => string;
  /** Overwrites the request's client id with the authenticated one. */
  readonly stamp?: (request: unknown, clientId: string) => void;
}

/** Wraps a service's handlers so that each call is authenticated and then served with that client's permissions. */
export function clientHandlers(options: ClientHandlersOptions): ServiceHandlers {
  const { clients, identity, certificates, handlersOf, service, open } = options;
  const anonymous = handlersOf(clients.clientOf(ANONYMOUS, UNKNOWN_HOST));
  if (!clients.hasRules && !identity.required && !certificates && clients.quotas === undefined)
    return anonymous;
  const handlers = new ClientHandlers(options);
  return Object.fromEntries(
    Object.entries(anonymous).map(([name, handler]) => {
      const kind = service[name]?.kind;
      if (open?.has(name) === true || kind === undefined) return [name, handler];
      if (kind === 'bidi') return [name, handlers.stream(name)];
      return [name, kind === 'unary' ? handlers.unary(name) : handlers.subscription(name)];
    }),
  );
}

type Unary = UnaryCall<unknown, unknown>;
type Subscription = ServerStreamCall<unknown, unknown>;
type Stream = BidiCall<unknown, unknown>;
type AnyCall = Unary | Subscription | Stream;

class ClientHandlers {
  readonly #options: ClientHandlersOptions;
  readonly #byClient = new WeakMap<ProtocolClient, ServiceHandlers>();

  constructor(options: ClientHandlersOptions) {
    this.#options = options;
  }

  /** Wraps a unary method. */
  unary(name: string): (call: Unary) => void {
    return (call) =>
      void this.#identify(call, (shown) => this.#runSingle(name, this.#boundToToken(call), shown));
  }

  /** Wraps a server-streaming method. */
  subscription(name: string): (call: Subscription) => void {
    return (call) =>
      void this.#identify(call, (shown) => {
        this.#endWithToken(call);
        this.#runSingle(name, call, shown);
      });
  }

  #runSingle(name: string, call: Unary | Subscription, shown: string | undefined): void {
    const { claimed, stamp, check, clients } = this.#options;
    const { request } = call;
    if (shown !== undefined) stamp?.(request, nameOf(shown));
    const client = this.#clientOf(call, shown ?? claimed?.(request));
    if (clients.hasRules) check?.(client, name, request);
    const quota = quotaOf(client, call);
    const sent = quota && this.#options.sentBy?.(name, request);
    const pause = sent && quota.admit(sent);
    if (pause === undefined) this.#run(client, name, call);
    // The send runs even if its client leaves meanwhile, as it would have without the pause.
    else
      pause
        .then(() => this.#run(client, name, call))
        .catch((caught: unknown) => call.fail(this.#options.refusal(caught)));
  }

  #runStream(client: ProtocolClient, name: string, call: Stream): void {
    const { sentBy, refusal } = this.#options;
    try {
      const quota = quotaOf(client, call);
      const pauseAfter = (request: unknown): Pause => {
        const sent = sentBy?.(name, request);
        return sent && quota?.pace(sent);
      };
      this.#run(client, name, quota === undefined ? call : new InterceptedCall(call, { pauseAfter }));
    } catch (caught) {
      call.fail(refusal(caught));
    }
  }

  /** Wraps a method with a request stream. An unauthenticated client's id is taken from its first request. */
  stream(name: string): BidiHandler<unknown, unknown> {
    const { claimed, stamp, clients } = this.#options;
    return (call) => {
      let isAsync = false as boolean;
      isAsync = this.#identify(call, (shown) => {
        this.#endWithToken(call);
        if (shown !== undefined) {
          const stamped =
            stamp === undefined
              ? call
              : new InterceptedCall(call, { change: (request) => stamp(request, nameOf(shown)) });
          this.#runStream(this.#clientOf(call, shown), name, stamped);
        } else if (claimed === undefined || (!clients.hasRules && clients.quotas === undefined)) {
          this.#runStream(this.#clientOf(call, undefined), name, call);
        } else {
          const claiming: InterceptedCall = new InterceptedCall(call, {
            begin: (first) =>
              this.#runStream(
                this.#clientOf(call, first === undefined ? undefined : claimed(first)),
                name,
                claiming,
              ),
          });
        }
        if (isAsync) call.resume();
      });
      if (isAsync) call.pause();
    };
  }

  /**
   * Calls `then` with the authenticated client id, or refuses the call if its credentials are invalid. Returns true if the check
   * finishes asynchronously.
   */
  #identify(call: AnyCall, then: (shown: string | undefined) => void): boolean {
    const { identity } = this.#options;
    const fail = (caught: unknown): void => call.fail(this.#options.refusal(caught));
    const proceed = (shown: string | undefined): void => {
      try {
        then(shown);
      } catch (caught) {
        fail(caught);
      }
    };
    try {
      const shown = clientIdOf(identity, shownOn(call));
      if (!(shown instanceof Promise)) {
        proceed(shown);
        return false;
      }
      let isGone = false;
      // A unary call runs even if its client has left. A stream's handler would miss its `close`.
      if (!('reply' in call)) call.on('cancelled', () => (isGone = true));
      shown.then((clientId) => {
        if (!isGone) proceed(clientId);
      }, fail);
      return true;
    } catch (caught) {
      fail(caught);
      return false;
    }
  }

  /** Ends a streaming call when its token expires or is no longer valid. */
  #endWithToken(call: Subscription | Stream): void {
    const { identity, refusal } = this.#options;
    call.on(
      'close',
      watchShown(identity, shownOn(call), (ended) => call.cut(refusal(ended))),
    );
  }

  #boundToToken(call: Unary): Unary {
    const { identity, refusal } = this.#options;
    const shown = shownOn(call);
    if (shownToken(identity, shown) === undefined) return call;
    return new TokenBoundCall(call, (over) => watchShown(identity, shown, (ended) => over(refusal(ended))));
  }

  #clientOf({ metadata }: AnyCall, clientId: string | undefined): ProtocolClient {
    return this.#options.clients.clientOf(
      clientId === undefined || clientId === '' ? ANONYMOUS : clientId,
      originOfConnection(metadata.connection?.()),
    );
  }

  #run(client: ProtocolClient, name: string, call: AnyCall): void {
    let handlers = this.#byClient.get(client);
    if (handlers === undefined) {
      handlers = this.#options.handlersOf(client);
      this.#byClient.set(client, handlers);
    }
    handlers[name]?.(call as never);
  }
}

/** Counts the call's connection, and throws QuotaExceeded if its user has too many. */
function quotaOf({ quota }: ProtocolClient, { metadata }: AnyCall): Quota | undefined {
  if (quota === undefined || metadata.isCounted === true) return undefined;
  const socket = socketOf(metadata.connection?.());
  if (socket !== undefined) quota.connect(socket);
  return quota;
}

function shownOn({ metadata }: AnyCall): Shown {
  return { authorization: metadata.get('authorization'), peerName: metadata.peerName, origin: undefined };
}
