import type { Duplex } from 'node:stream';
import type { LogFields } from '../../../base/log.ts';
import { dropsConnection } from '../../../core/ports/faults.ts';
import { serveConnection } from '../../../transport/amqp10/connection.ts';
import type {
  Connection,
  Dialect,
  Link,
  OpenAnswer,
  OpenRequest,
  Sasl,
} from '../../../transport/amqp10/dialect.ts';
import { DEFAULT_LIMITS, type Limits } from '../../../transport/amqp10/limits.ts';
import { RequestNodes, type NodeReply, type NodeRequest } from '../../../transport/amqp10/request-nodes.ts';
import { readPlain } from '../../../transport/amqp10/sasl.ts';
import { userAgentOf } from '../../../transport/amqp10/sharing/greeting.ts';
import { AmqpError } from '../../../transport/amqp10/types/errors.ts';
import { as } from '../../../transport/amqp10/types/value.ts';
import type { Session, SessionContext } from '../../kit/hosting/protocol.ts';
import { Grants } from '../access/grants.ts';
import { attachReceiver, addressOf, requireNamedNode } from '../links/attach-receiver.ts';
import { attachAnonymousSender, attachSender } from '../links/sender.ts';
import type { SessionLock } from '../links/session-lock.ts';
import { attachManagement } from '../management/node.ts';
import { isJmsClient } from '../presentation.ts';
import type { Shared } from '../shared.ts';
import { Transactions } from '../transactions/transactions.ts';
import { answerCbs } from './cbs.ts';
import type { Peer } from './peer.ts';
import { clientErrorOf, isKind } from './refusals.ts';

/** Each is the `product` in its `open`. */
const JAVASCRIPT_SDK = 'MSJSClient';
const QPID_JMS = 'QpidJMS';
/** Qpid JMS uses links without a target, shared subscriptions and delivery delays only where they are offered. */
const JMS_CAPABILITIES = ['ANONYMOUS-RELAY', 'SHARED-SUBS', 'DELAYED_DELIVERY'];
const CBS = '$cbs';
const CBS_REQUEST_BYTES_MAX = 64 * 1024;

/** A client needs few links to present its token. The SDKs open one AMQP session for each sender and receiver. */
const LIMITS = {
  withoutToken: {
    sessionsMax: 256,
    linksMax: 256,
    messageBytesMax: CBS_REQUEST_BYTES_MAX,
    unsettledBytesMax: 256 * 1024,
  },
  withToken: {
    unsettledBytesMax: DEFAULT_LIMITS.unsettledBytesMax,
    sessionsMax: 5_000,
    linksMax: 20_000,
    messageBytesMax: 101 * 1024 * 1024,
  },
} as const satisfies Record<string, Partial<Limits>>;

/** Serves Service Bus over AMQP 1.0. `stream` is the socket, or a WebSocket on it. */
export function openAmqpSession(context: SessionContext, shared: Shared, stream: Duplex): Session {
  let dialect: ServiceBusDialect | undefined;
  const create = (connection: Connection): Dialect =>
    (dialect = new ServiceBusDialect(context, shared, connection));
  const connection = serveConnection(stream, context, create, LIMITS.withoutToken);
  return {
    destroy: () => connection.destroy(),
    endDeliveries: () => dialect?.endDeliveries(),
    drain: () => dialect?.drain(),
    describe: () => dialect?.describe() ?? { consumes: [] },
  };
}

class ServiceBusDialect implements Dialect, Peer {
  readonly context: SessionContext;
  readonly shared: Shared;
  readonly grants: Grants;
  readonly transactions: Transactions;
  readonly sessions = new Map<string, SessionLock>();
  readonly receivers: Peer['receivers'] = new Map();
  isStopping = false;
  isClosing = false;
  readonly sasl: Sasl;
  readonly #connection: Connection;
  readonly #nodes = new RequestNodes();
  readonly #work = new Set<Promise<void>>();
  readonly #warnings = new Set<string>();
  #hasSettled = false;
  #client: { readonly name?: string; readonly library?: string | undefined } = {};

  constructor(context: SessionContext, shared: Shared, connection: Connection) {
    this.context = context;
    this.shared = shared;
    this.#connection = connection;
    this.grants = new Grants(shared.keys, context.logIn);
    this.transactions = new Transactions(this);
    this.sasl = {
      // .NET chooses the first, which is anonymous too: the token follows on a link to `$cbs`.
      mechanisms: ['MSSBCBS', 'ANONYMOUS', 'PLAIN'],
      isRequired: false,
      checksCredentials: shared.keys.isTokenRequired,
      authenticate: (mechanism, response) => mechanism !== 'PLAIN' || this.#checkPassword(response),
    };
  }

  async open(request: OpenRequest): Promise<OpenAnswer> {
    const { containerId, properties } = request;
    const userAgent = userAgentOf(request);
    const library = isJmsClient(userAgent)
      ? userAgent
      : ['product', 'version'].flatMap((name) => as.text(properties.get(name)) ?? []).join(' ');
    this.#client = {
      name: containerId.slice(0, 200),
      library: library === '' ? undefined : library.slice(0, 200),
    };
    await this.grants.open();
    this.#admit();
    return { containerId: 'polymq', offeredCapabilities: JMS_CAPABILITIES };
  }

  async attach(link: Link): Promise<void> {
    const address = addressOf(link);
    try {
      if (link.direction === 'incoming' && link.request.coordinator !== undefined)
        this.transactions.attachCoordinator(link);
      else if (address.path.toLowerCase() === CBS)
        this.#nodes.attach(link, CBS, (request) => this.#putToken(request), {
          messageBytesMax: CBS_REQUEST_BYTES_MAX,
        });
      else {
        requireNamedNode(link);
        this.transactions.noteEntityLink(link);
        if (address.isManagement) await attachManagement(this, link, address, this.#nodes);
        else if (link.direction === 'incoming' && address.path === '') attachAnonymousSender(this, link);
        else if (link.direction === 'incoming') await attachSender(this, link, address);
        else await attachReceiver(this, link, address);
      }
    } catch (caught) {
      link.detach(this.refusalOf(caught, address.path));
    }
  }

  closed(): void {
    this.grants.close();
  }

  refusalOf(caught: unknown, path?: string): ReturnType<Peer['refusalOf']> {
    if (dropsConnection(caught)) this.#connection.destroy();
    const { condition, message: description, status, kind } = clientErrorOf(caught, path);
    if (kind !== 'internal')
      return { condition: caught instanceof AmqpError ? caught.condition : condition, description, status };
    this.context.log.error('Internal error while serving a Service Bus client', { error: caught });
    return { condition, description: "Internal error; see the broker's log.", status };
  }

  get usesJms(): boolean {
    const { library = '' } = this.#client;
    return isJmsClient(library) || library.startsWith(QPID_JMS);
  }

  get usesRhea(): boolean {
    return this.#client.library?.startsWith(JAVASCRIPT_SDK) === true;
  }

  warnOnce(message: string, fields: LogFields): void {
    if (!this.#warnings.has(message)) this.context.log.warn(message, fields);
    this.#warnings.add(message);
  }

  track(work: Promise<void>): void {
    const tracked = work.finally(() => this.#work.delete(tracked));
    this.#work.add(tracked);
    this.#hasSettled = true;
  }

  /** See `DrainablePeer`. */
  endDeliveries(): boolean {
    const hasSettled = this.#hasSettled;
    this.#hasSettled = false;
    this.isStopping = true;
    return hasSettled || [...this.receivers.keys()].some((receiver) => receiver.holdsMessages);
  }

  drain(): void {
    this.isStopping = this.isClosing = true;
    void Promise.allSettled(this.#work).then(() => this.#connection.drain());
  }

  describe(): ReturnType<Session['describe']> {
    return { ...this.#client, consumes: [...new Set(this.receivers.values())] };
  }

  async #checkPassword(response: Buffer): Promise<boolean> {
    const credentials = readPlain(response);
    if (credentials === undefined) return false;
    try {
      await this.grants.putPassword(credentials.user, credentials.password);
      return true;
    } catch (caught) {
      if (isKind(caught, 'forbidden') || isKind(caught, 'unauthenticated')) return false;
      throw caught;
    }
  }

  async #putToken(request: NodeRequest): Promise<NodeReply> {
    const reply = await answerCbs(this, request);
    this.#admit();
    return reply;
  }

  /** Lifts the limits of a connection without a token, once it has one. */
  #admit(): void {
    if (this.grants.hasAny) this.#connection.setLimits(LIMITS.withToken);
  }
}
