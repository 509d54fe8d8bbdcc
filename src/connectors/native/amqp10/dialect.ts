import { BrokerError } from '../../../core/errors.ts';
import type { NodeBus } from '../../../core/ports/node-bus.ts';
import { serveConnection } from '../../../transport/amqp10/connection.ts';
import type {
  Connection,
  Dialect,
  Link,
  OpenAnswer,
  OpenRequest,
  OutgoingLink,
  Sasl,
} from '../../../transport/amqp10/dialect.ts';
import { LIMITS_BEFORE_LOGIN } from '../../../transport/amqp10/limits.ts';
import { readPlain } from '../../../transport/amqp10/sasl.ts';
import { refuseSelector } from '../../../transport/amqp10/jms-selector.ts';
import { AmqpError, CONDITIONS } from '../../../transport/amqp10/types/errors.ts';
import { as } from '../../../transport/amqp10/types/value.ts';
import type { ProtocolClient } from '../../kit/access/clients.ts';
import type { Session, SessionContext } from '../../kit/hosting/protocol.ts';
import { connectionOf, takingFrom, originOfSocket } from '../../../transport/net/consumer-connection.ts';
import type { Secret } from '../../kit/access/secrets.ts';
import { peerNameOf } from '../../../transport/net/tls-gate.ts';
import { parseAddress, RESOURCE_KINDS } from './address.ts';
import { DynamicNodes } from './dynamic-nodes.ts';
import { refusalOf, type Consuming, type Peer, type Server } from './peer.ts';
import { QueueLink } from './queue-link.ts';
import { attachSender } from './sender-link.ts';
import { attachSubscriber } from './subscriber-link.ts';
import { passwordToken } from '../../kit/access/identity.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { LINK_RIGHTS } from '../rights.ts';

const LIMITS = { linksMax: 10_000, unsettledBytesMax: 16 * 1024 * 1024, nameCharacters: 200 } as const;

export async function sessionOpener(
  parts: Omit<Server, 'nodes' | 'durables' | 'others'>,
  bus: NodeBus | undefined,
): Promise<(context: SessionContext) => Session> {
  const own = { nodes: new DynamicNodes(parts.service), durables: new Set<string>() };
  const others = bus && new (await import('./other-nodes.ts')).OtherNodes(bus, own);
  const server: Server = { ...parts, ...own, others };
  const { maxFrameSize, idleTimeoutSeconds } = parts.config;
  // The transport drops a client after twice the interval that it asks for.
  const limits = { ...LIMITS_BEFORE_LOGIN, frameBytesMax: maxFrameSize, idleMs: idleTimeoutSeconds * 500 };
  return (context) => {
    let dialect: KubeMqDialect | undefined;
    const create = (connection: Connection): Dialect =>
      (dialect = new KubeMqDialect(server, context, connection));
    const connection = serveConnection(context.socket, context, create, limits);
    return {
      endDeliveries: () => dialect?.endDeliveries(),
      drain() {
        if (dialect !== undefined) dialect.consuming.phase = 'closing';
        connection.drain();
      },
      destroy: () => connection.destroy(),
      describe: () => ({ ...dialect?.texts, consumes: [] }),
    };
  };
}

/** AMQP 1.0 as KubeMQ has it: its addresses are the native channels. */
class KubeMqDialect implements Dialect {
  readonly sasl: Sasl;
  texts: { readonly name?: string; readonly library?: string | undefined } = {};
  readonly consuming: Consuming = { phase: 'open', held: 0, hasSettled: false };
  readonly #server: Server;
  readonly #context: SessionContext;
  readonly #connection: Connection;
  readonly #peerName: string | undefined;
  /** Of the entry in another dialect's list that has admitted the client. */
  #secret: Secret | undefined;
  #client: ProtocolClient | undefined;
  #token: string | undefined;
  #peer: Peer | undefined;
  /** False while the port has credentials of another dialect, and the client has shown none of them. */
  #isAdmitted: boolean;

  constructor(server: Server, context: SessionContext, connection: Connection) {
    this.#server = server;
    this.#context = context;
    this.#connection = connection;
    this.#peerName = peerNameOf(context.socket, server.tls);
    const port = server.identity.sharedPort;
    this.#isAdmitted =
      this.#peerName !== undefined || port?.sockets.has(context.socket) !== true || !port.isRequired();
    this.sasl = {
      mechanisms: [...(this.#peerName === undefined ? [] : ['EXTERNAL']), 'PLAIN', 'ANONYMOUS'],
      isRequired: false,
      checksCredentials: context.isLoginRequired,
      authenticate: (mechanism, response) => this.#authenticate(mechanism, response),
    };
  }

  async open({ containerId, properties }: OpenRequest): Promise<OpenAnswer> {
    const name = containerId.slice(0, LIMITS.nameCharacters);
    const library = ['product', 'version'].flatMap((key) => as.text(properties.get(key)) ?? []).join(' ');
    this.texts = { name, library: library === '' ? undefined : library.slice(0, LIMITS.nameCharacters) };
    const client = this.#client ?? (await this.#logIn(name));
    if (client === undefined) throw loginRequired();
    const { config, service } = this.#server;
    this.#peer = {
      ...this.#server,
      service: { ...service, client, broker: client.broker },
      connection: this.#connection,
      containerId,
      metadata: {
        peerName: this.#peerName,
        isCounted: true,
        connection: () => connectionOf(this.#context.socket, () => this.texts),
        get: (field) => (field === 'authorization' ? this.#token : undefined),
      },
      requests: new Set(),
      consuming: this.consuming,
    };
    const { linksMax, unsettledBytesMax } = LIMITS;
    if (this.#isAdmitted)
      this.#connection.setLimits({
        linksMax,
        unsettledBytesMax,
        sessionsMax: config.sessionMax,
        messageBytesMax: config.maxMessageSize,
      });
    return { containerId: 'KubeMQ' };
  }

  async attach(link: Link): Promise<void> {
    const peer = this.#peer as Peer;
    const { coordinator, senderSettleMode, receiverSettleMode } = link.request;
    try {
      // The login itself succeeds, because the client may be another dialect's user who only passes through this one.
      if (!this.#isAdmitted) throw loginRequired();
      if (coordinator !== undefined)
        throw new AmqpError(CONDITIONS.notImplemented, 'Transactions are not supported');
      if (receiverSettleMode === 'second' && senderSettleMode !== 'settled')
        throw new AmqpError(CONDITIONS.notImplemented, 'rcv-settle-mode second is not supported');
      if (link.direction === 'incoming') attachSender(peer, link);
      else await this.#attachReceiver(peer, link);
    } catch (caught) {
      link.detach(refusalOf(peer, caught));
    }
  }

  endDeliveries(): boolean {
    const { phase, held, hasSettled } = this.consuming;
    if (phase === 'open') this.consuming.phase = 'settling';
    this.consuming.hasSettled = false;
    return held > 0 || hasSettled;
  }

  closed(): void {
    for (const cancel of [...(this.#peer?.requests ?? [])]) cancel();
  }

  async #attachReceiver(peer: Peer, link: OutgoingLink): Promise<void> {
    const { config, nodes, service } = peer;
    let source = link.request.source ?? {};
    if (source.dynamic === true) source = nodes.create(peer, link, source);
    const address = parseAddress(source.address ?? '', config.defaultPattern, source.capabilities);
    if (address.pattern === 'responses')
      throw new AmqpError(CONDITIONS.notAllowed, 'Replies can only be sent to responses/');
    if (address.pattern === 'dynamic') {
      refuseSelector(link.request, 'on this address');
      nodes.attach(peer, link, source);
      return;
    }
    const { pattern, channel } = address;
    requireNeeds(service.client, LINK_RIGHTS.receiver.needs, { kind: RESOURCE_KINDS[pattern], channel });
    takingFrom(channel, peer.metadata.connection?.());
    if (pattern !== 'queues') {
      await attachSubscriber(peer, link, { pattern, channel });
      return;
    }
    refuseSelector(link.request, 'on this address');
    if (source.distributionMode === 'copy')
      throw new AmqpError(
        CONDITIONS.invalidField,
        "A queue cannot be browsed with the distribution mode 'copy'",
      );
    new QueueLink(peer, link, channel);
  }

  /** The password is a user's, or a token. Without authentication, the user's name or else the container id names the client. */
  async #authenticate(mechanism: string, response: Buffer): Promise<boolean> {
    const plain = mechanism === 'PLAIN' ? readPlain(response) : { user: '', password: undefined };
    if (plain === undefined) return false;
    const { identity } = this.#server;
    this.#token = plain.password && passwordToken(identity, plain.user, plain.password);
    if (!this.#isAdmitted && plain.password !== undefined) {
      this.#secret = identity.sharedPort?.secretOf(plain.user, plain.password);
      this.#isAdmitted = this.#secret !== undefined;
      await identity.attempts?.[this.#isAdmitted ? 'succeeded' : 'failed'](
        plain.user,
        originOfSocket(this.#context.socket),
      );
    }
    if (plain.user === '' && !this.#context.isLoginRequired) return true;
    this.#client = await this.#logIn(plain.user.slice(0, LIMITS.nameCharacters));
    return this.#client !== undefined;
  }

  async #logIn(claimedId: string): Promise<ProtocolClient | undefined> {
    try {
      return await this.#context.logIn({ token: this.#token, claimedId, secret: this.#secret });
    } catch (caught) {
      if (caught instanceof BrokerError && caught.kind === 'unauthenticated') return undefined;
      throw caught;
    }
  }
}

function loginRequired(): AmqpError {
  return new AmqpError(CONDITIONS.unauthorizedAccess, 'A valid login is required. Connect with SASL PLAIN');
}
