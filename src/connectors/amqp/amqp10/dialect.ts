import type { Socket } from 'node:net';
import { serveConnection } from '../../../transport/amqp10/connection.ts';
import type {
  Connection,
  Dialect,
  Link,
  OpenAnswer,
  OpenRequest,
  Sasl,
} from '../../../transport/amqp10/dialect.ts';
import { LIMITS_BEFORE_LOGIN, type Limits } from '../../../transport/amqp10/limits.ts';
import { RequestNodes } from '../../../transport/amqp10/request-nodes.ts';
import { readPlain } from '../../../transport/amqp10/sasl.ts';
import { openAnswerOf } from '../../../transport/amqp10/sharing/greeting.ts';
import { AmqpError, CONDITIONS } from '../../../transport/amqp10/types/errors.ts';
import { peerNameOf } from '../../../transport/net/tls-gate.ts';
import { GUEST } from '../config.ts';
import type { Credentials } from '../access/access-policy.ts';
import { AMQP_LIMITS } from '../config.ts';
import type { ConnectionContext } from '../connection/context.ts';
import { replyErrorOf } from '../errors.ts';
import { TranslatedConnection, type ClientLine, type Login } from '../translated/connection.ts';
import { stringField, ownedTable } from '../wire/field-table.ts';
import { greetingOf, VHOST_PREFIX } from './descriptor.ts';
import { amqpErrorOf, endLink, forcedClose } from './errors.ts';
import { attachConsumer } from './links/consumer-link.ts';
import { attachPublisher } from './links/publisher-link.ts';
import { attachManagement, MANAGEMENT_ADDRESS } from './management/node.ts';
import { tableOf } from './messages/field-values.ts';
import { originOfSocket } from '../../../transport/net/consumer-connection.ts';
import { SHARED_PORT } from '../access/login.ts';
import type { LoginDeadline } from '../../kit/hosting/login-deadline.ts';
import type { Session, SessionContext } from '../../kit/hosting/protocol.ts';

/** As in RabbitMQ, a client without credentials is this user, with this password. */
const NAME_CHARACTERS_MAX = 255;
const PROTON_C_CHANNEL_MAX = 32_767;
/** RabbitMQ's own clients refuse these addresses. */
const VERSION_1_ADDRESS = /^(?!\/(?:queues\/|exchanges\/|management$))./;

export function serveRabbitMq(context: ConnectionContext, session: SessionContext): Session {
  const { maxFrameSize, heartbeatSeconds } = context.config;
  let dialect: RabbitMqDialect | undefined;
  const served = serveConnection(
    session.socket,
    context,
    (connection) => (dialect = new RabbitMqDialect(context, session, connection)),
    {
      ...LIMITS_BEFORE_LOGIN,
      frameBytesMax: maxFrameSize,
      idleMs: heartbeatSeconds * 1000,
    },
  );
  return {
    describe: () => ({ consumes: [] }),
    endDeliveries: () => dialect?.session?.endDeliveries(),
    drain() {
      dialect?.session?.leave();
      served.drain(forcedClose('The broker is stopping', dialect?.mayBeRabbitMqPython === true));
    },
    destroy: () => served.destroy(),
  };
}

/** AMQP 1.0 as RabbitMQ 4 has it. Each link is a channel of a translated connection. */
class RabbitMqDialect implements Dialect {
  readonly sasl: Sasl;
  /** That client does not name itself. It is built on Proton-C, and uses only addresses of version 2. */
  mayBeRabbitMqPython = false;
  readonly #context: ConnectionContext;
  readonly #socket: Socket;
  readonly #loginDeadline: LoginDeadline;
  readonly #transport: Connection;
  readonly #nodes = new RequestNodes();
  #login: Pick<Login, 'identity' | 'secret' | 'mechanism'> | undefined;
  #connection: TranslatedConnection | undefined;

  constructor(context: ConnectionContext, { socket, loginDeadline }: SessionContext, transport: Connection) {
    this.#context = context;
    this.#socket = socket;
    this.#loginDeadline = loginDeadline;
    this.#transport = transport;
    const certificateName = peerNameOf(socket, context.tls);
    this.sasl = {
      mechanisms: [...(certificateName === undefined ? [] : ['EXTERNAL']), 'PLAIN', 'ANONYMOUS'],
      isRequired: false,
      checksCredentials: context.access.enforced,
      authenticate: (mechanism, response) =>
        this.#logIn(mechanism, credentialsOf(mechanism, response, certificateName)),
    };
  }

  get session(): TranslatedConnection['session'] | undefined {
    return this.#connection?.session;
  }

  async open({ containerId, hostname = '', channelMax, properties }: OpenRequest): Promise<OpenAnswer> {
    this.mayBeRabbitMqPython = channelMax === PROTON_C_CHANNEL_MAX;
    if (this.#login === undefined) await this.sasl.authenticate('ANONYMOUS', Buffer.alloc(0));
    if (this.#login === undefined)
      throw new AmqpError(
        CONDITIONS.unauthorizedAccess,
        'A valid login is required. Connect with SASL PLAIN',
      );
    const answer = openAnswerOf(greetingOf(this.#context.version, this.#context.config.serverVersion));
    if (this.#transport.isClosed) return answer;
    const vhost = hostname.startsWith(VHOST_PREFIX) ? hostname.slice(VHOST_PREFIX.length) : '/';
    if (vhost === '' || Buffer.byteLength(vhost) > NAME_CHARACTERS_MAX)
      throw new AmqpError(
        CONDITIONS.invalidField,
        `A virtual host's name has 1 to ${NAME_CHARACTERS_MAX} bytes`,
      );
    const name = containerId.slice(0, NAME_CHARACTERS_MAX);
    const clientProperties = ownedTable(
      new Map([['connection_name', stringField(name)], ...tableOf(properties)]),
    );
    try {
      const login = { ...this.#login, vhost, clientProperties };
      this.#connection = new TranslatedConnection(this.#context, this.#line(name), login);
    } catch (caught) {
      throw amqpErrorOf(replyErrorOf(caught), this.mayBeRabbitMqPython);
    }
    this.#loginDeadline.end();
    this.#transport.setLimits(this.#limitsAfterLogin());
    await this.#connection.session.vhost.opening;
    return answer;
  }

  async attach(link: Link): Promise<void> {
    const connection = this.#connection as TranslatedConnection;
    const { source, target, coordinator, senderSettleMode, receiverSettleMode } = link.request;
    const address = (link.direction === 'incoming' ? target : source)?.address ?? '';
    if (VERSION_1_ADDRESS.test(address)) this.mayBeRabbitMqPython = false;
    try {
      if (coordinator !== undefined)
        throw new AmqpError(CONDITIONS.notImplemented, 'Transactions not supported');
      if (receiverSettleMode === 'second' && senderSettleMode !== 'settled')
        throw new AmqpError(CONDITIONS.notImplemented, 'rcv-settle-mode second not supported');
      // The management node waits at each request, so that its two links are always attached in order.
      const behind = address === MANAGEMENT_ADDRESS ? undefined : this.#context.placement.current();
      if (behind !== undefined) await behind;
      if (link.isEnded) return;
      if (address === MANAGEMENT_ADDRESS) attachManagement(connection, link, this.#nodes);
      else if (link.direction === 'incoming') await attachPublisher(connection, link);
      else await attachConsumer(connection, link);
    } catch (caught) {
      endLink(connection, link, caught);
    }
  }

  closed(): void {
    void this.#connection?.end();
  }

  async #logIn(mechanism: string, credentials: Credentials | undefined): Promise<boolean> {
    const identity =
      credentials &&
      (await this.#context.access.login(credentials, originOfSocket(this.#socket, SHARED_PORT)));
    if (credentials === undefined || identity === undefined) return false;
    const secret = credentials.mechanism === 'EXTERNAL' ? undefined : credentials.password;
    this.#login = { identity, secret, mechanism };
    return true;
  }

  /** Link credit and the transport's own limits bound the memory in both directions, so the session pauses neither. */
  #line(containerId: string): ClientLine {
    return {
      containerId,
      protocol: 'AMQP 1-0',
      listener: 'amqp',
      transport: this.#socket,
      ledger: this.#transport.publishes,
      heartbeatSeconds: this.#context.config.heartbeatSeconds,
      bufferedBytes: () => 0,
      close: (error) => this.#transport.close(amqpErrorOf(error, this.mayBeRabbitMqPython)),
    };
  }

  #limitsAfterLogin(): Partial<Limits> {
    const { channelMax, maxMessageSize, maxPendingBytes } = this.#context.config;
    return {
      sessionsMax: channelMax,
      linksMax: AMQP_LIMITS.consumersPerChannel,
      messageBytesMax: maxMessageSize,
      unsettledBytesMax: maxPendingBytes,
    };
  }
}

function credentialsOf(
  mechanism: string,
  response: Buffer,
  certificateName: string | undefined,
): Credentials | undefined {
  if (mechanism === 'EXTERNAL')
    return certificateName === undefined ? undefined : { mechanism, user: certificateName };
  if (mechanism !== 'PLAIN') return { mechanism: 'PLAIN', user: GUEST, password: GUEST, isDefault: true };
  const plain = readPlain(response);
  if (plain === undefined || !['', plain.user].includes(plain.authorizationId)) return undefined;
  return { mechanism, user: plain.user, password: plain.password };
}
