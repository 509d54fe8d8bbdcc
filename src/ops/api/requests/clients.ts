import type { FastifyInstance, FastifyRequest } from 'fastify';
import { peerNameOf, type TlsSource } from '../../../transport/net/tls-gate.ts';
import { ANONYMOUS, clientIdOf, watchShown, type Identity } from '../../../connectors/kit/access/identity.ts';
import type { Client, Gatekeeper } from '../../../core/access/gatekeeper.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { BrokerError } from '../../../core/errors.ts';
import { whileConnected } from './connected.ts';
import { originOfSocket } from '../../../transport/net/consumer-connection.ts';

export interface ApiAccess {
  readonly gate: Gatekeeper;
  readonly identity: Identity;
  readonly tls: TlsSource | undefined;
}

/** The header in which a client claims an identity when authentication is off. */
const CLIENT_ID_HEADER = 'x-client-id';

/** The sender id of the messages that an anonymous client sends through the API. */
const ANONYMOUS_SENDER = 'admin-api';

/** Identifies the client of each request, and watches its token during long requests. */
export class ApiClients {
  readonly #access: ApiAccess;
  readonly #clients = new WeakMap<FastifyRequest, Client>();

  /** Adds a hook that identifies the client before any route runs, except one with `isPublic` in its `config`. */
  constructor(app: FastifyInstance, access: ApiAccess) {
    this.#access = access;
    app.addHook('onRequest', (request) => this.#identify(request));
  }

  async #identify(request: FastifyRequest): Promise<void> {
    if ('isPublic' in request.routeOptions.config) return;
    const { gate, identity, tls } = this.#access;
    const { authorization } = request.headers;
    const origin = originOfSocket(request.raw.socket, 'api');
    const shown = await clientIdOf(identity, {
      origin,
      authorization,
      peerName: peerNameOf(request.raw.socket, tls),
    });
    const claimed = request.headers[CLIENT_ID_HEADER];
    const clientId = shown ?? (typeof claimed === 'string' && claimed !== '' ? claimed : ANONYMOUS);
    this.#clients.set(request, gate.clientOf(clientId, origin));
  }

  /** False if authentication is off, or the connection has a client certificate. */
  needsToken({ raw }: FastifyRequest): boolean {
    const { identity, tls } = this.#access;
    return identity.required && peerNameOf(raw.socket, tls) === undefined;
  }

  /** The broker as the sender of a request may use it. */
  brokerOf(request: FastifyRequest): Broker {
    return this.clientOf(request).broker;
  }

  /** False for a request whose credentials were refused. */
  isIdentified(request: FastifyRequest): boolean {
    return this.#clients.has(request);
  }

  clientOf(request: FastifyRequest): Client {
    const client = this.#clients.get(request);
    if (client === undefined) throw new Error("The request's client has not been identified");
    return client;
  }

  /** Waits until the client's quota allows a request's messages. Rejects with QuotaExceeded. */
  async admit(request: FastifyRequest, messages: number): Promise<void> {
    const quota = this.#access.identity.quotas?.of(this.clientOf(request).clientId);
    await quota?.admit({ messages, bytes: Buffer.byteLength(JSON.stringify(request.body)) });
  }

  /** The client id of the messages that a request sends. */
  senderOf(request: FastifyRequest): string {
    const { clientId } = this.clientOf(request);
    return clientId === ANONYMOUS ? ANONYMOUS_SENDER : clientId;
  }

  /** Calls `onInvalid` once when the request's token expires or becomes invalid. Returns a function that ends the watch. */
  watch(request: FastifyRequest, onInvalid: (refusal: BrokerError) => void): () => void {
    const { authorization } = request.headers;
    return watchShown(this.#access.identity, { authorization }, onInvalid);
  }

  /**
   * Runs `find`, and calls `giveUp` if the client disconnects or its token expires meanwhile. After the token has expired, it still
   * returns the items that were found, and rejects with the authentication error if there are none.
   */
  async wait<T>(
    request: FastifyRequest,
    giveUp: () => void,
    find: () => Promise<readonly T[]>,
  ): Promise<readonly T[]> {
    let refusal: BrokerError | undefined;
    const forget = this.watch(request, (ended) => {
      refusal = ended;
      giveUp();
    });
    try {
      const found = await whileConnected(request.raw.socket, giveUp, find);
      if (found.length === 0 && refusal !== undefined) throw refusal;
      return found;
    } finally {
      forget();
    }
  }
}
