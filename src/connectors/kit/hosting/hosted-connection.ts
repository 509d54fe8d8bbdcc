import type { Socket } from 'node:net';
import type { ClientConnection } from '../../../transport/net/client-connection.ts';
import { nameOf } from '../../../core/access/principal.ts';
import type { ProtocolClient } from '../access/clients.ts';
import type { ConnectorContext } from '../connector.ts';
import { ANONYMOUS, watchShown } from '../access/identity.ts';
import { HANDED_OVER } from '../../../transport/net/shared-port.ts';
import type { PeerConnection } from '../../../transport/net/tcp-listener.ts';
import { peerNameOf } from '../../../transport/net/tls-gate.ts';
import type { OpenSession, Session, SessionContext } from './protocol.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { withMethods } from '../access/with-methods.ts';
import {
  connectionOf,
  takingFrom,
  type ClientTexts,
  originOfSocket,
} from '../../../transport/net/consumer-connection.ts';
import { type Credentials, prove } from '../access/logins.ts';
import { LoginDeadline } from './login-deadline.ts';
import type { ConnectionRules } from '../descriptor.ts';
import { inputOf } from '../../../transport/net/connection-input.ts';
import { holderOf } from '../../../base/memory/holder.ts';
import { onConnectionFailure } from '../../../transport/net/connection-failures.ts';
import { noteClientFailure } from './client-failures.ts';
import { subscribeToWholeLog } from '../whole-logs.ts';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

/** One client's connection: it waits for the protocol's code, and keeps track of who has logged in. */
export class HostedConnection implements PeerConnection {
  readonly #context: ConnectorContext;
  readonly #socket: Socket;
  readonly #loginDeadline: LoginDeadline;
  #session: Session | undefined;
  #user: string | undefined;
  #isDrained = false;
  #unwatchToken: (() => void) | undefined;

  /** `opening` resolves with the function that opens a session. It is up to its owner to report a rejection. */
  constructor(
    context: ConnectorContext,
    {
      listener,
      socket,
      checksRequests = false,
    }: Pick<SessionContext, 'listener' | 'socket'> & Pick<ConnectionRules, 'checksRequests'>,
    opening: Promise<OpenSession>,
  ) {
    const { events, bodies, clock, ids, log, identity } = context;
    this.#context = context;
    this.#socket = socket;
    inputOf(socket).set('opening', true);
    // Connection resets are normal, and a close event follows them.
    socket.on('error', () => undefined);
    this.#loginDeadline = new LoginDeadline(clock, () => this.destroy());
    if (identity.required && !checksRequests) this.#loginDeadline.start();
    const stopWatching = (): void => {
      this.#loginDeadline.end();
      this.#unwatchToken?.();
    };
    eventsOf(socket)
      .once(HANDED_OVER, stopWatching)
      .once('close', () => {
        stopWatching();
        this.destroy();
      });
    onConnectionFailure(holderOf(socket), ({ cause, reason, ...given }) => {
      const known = this.describe();
      const { user = known.user ?? '', name = known.name ?? '' } = given;
      const { address } = originOfSocket(socket);
      noteClientFailure(events.setbacks, { cause, listener, address, user, name, reason });
    });
    const logIn: SessionContext['logIn'] = (credentials) => this.#logIn(credentials);
    opening
      .then(
        (open) => {
          inputOf(socket).set('opening', false);
          if (!socket.destroyed)
            this.#session = open({
              listener,
              socket,
              isLoginRequired: identity.required,
              logIn,
              loginDeadline: this.#loginDeadline,
              events,
              bodies,
              clock,
              ids,
              log,
            });
        },
        () => this.destroy(),
      )
      .catch((error: unknown) => {
        log.error('Internal error while opening a client session', { error });
        this.destroy();
      });
  }

  describe(): Partial<Pick<ClientConnection, 'user' | 'name' | 'library' | 'consumes'>> {
    return { user: this.#user, ...this.#session?.describe() };
  }

  endDeliveries(): boolean | undefined {
    return this.#session?.endDeliveries?.();
  }

  drain(): void {
    if (this.#isDrained) return;
    this.#isDrained = true;
    if (this.#session === undefined) this.#socket.destroy();
    else this.#session.drain();
  }

  destroy(): void {
    const session = this.#session;
    this.#session = undefined;
    try {
      session?.destroy();
    } catch (error) {
      this.#context.log.error('Internal error while closing a client session', { error });
    }
    this.#socket.destroy();
  }

  async #logIn(credentials: Credentials): Promise<ProtocolClient> {
    const { token, claimedId = '', verifiedUser, secret } = credentials;
    const { identity, clients, tls } = this.#context;
    const authorization = verifiedUser === undefined ? token : undefined;
    const shown = {
      authorization,
      peerName: peerNameOf(this.#socket, tls),
      origin: originOfSocket(this.#socket),
    };
    const proven = await prove(identity, credentials, shown);
    const principal = proven ?? (claimedId === '' ? ANONYMOUS : claimedId);
    const user = nameOf(principal);
    clients.quotas?.of(user)?.connect(this.#socket, credentials.replaces);
    this.#user = user;
    this.#loginDeadline.end();
    this.#unwatchToken?.();
    const end = (): void => this.destroy();
    if (!this.#socket.destroyed) this.#unwatchToken = secret?.watch(end) ?? watchShown(identity, shown, end);
    const client = clients.clientOf(principal, shown.origin);
    const broker = this.#naming(client.broker, client.clientId);
    const isSame = client.brokerWithoutFaults === client.broker;
    const brokerWithoutFaults = isSame ? broker : this.#naming(client.brokerWithoutFaults, client.clientId);
    return {
      ...client,
      broker,
      brokerWithoutFaults,
      isProven: proven !== undefined,
      get quota() {
        return client.quota;
      },
    };
  }

  /** The same broker, which names this connection in every request for messages. */
  #naming(broker: Broker, consumer: string): Broker {
    const textsOf = (): ClientTexts => this.describe();
    return withMethods(broker, {
      receive: (request) => {
        const connection = takingFrom(request.channel, connectionOf(this.#socket, textsOf));
        return broker.receive({ consumer, ...request, connection });
      },
      receiveParked: (request) =>
        broker.receiveParked({ consumer, ...request, connection: connectionOf(this.#socket, textsOf) }),
      groupLocks: {
        ...broker.groupLocks,
        acquire: (request) => {
          const connection = takingFrom(request.channel, connectionOf(this.#socket, textsOf));
          return broker.groupLocks.acquire({ consumer, ...request, connection });
        },
      },
      subscribe: (request) =>
        subscribeToWholeLog(broker, { ...request, connection: connectionOf(this.#socket, textsOf) }),
      readLog: (request) => broker.readLog({ ...request, connection: connectionOf(this.#socket, textsOf) }),
      consume: (request) =>
        broker.consume({ consumer, ...request, connection: connectionOf(this.#socket, textsOf) }),
    });
  }
}
