import type { Socket } from 'node:net';
import { holderOf, type Holder } from '../../../base/memory/holder.ts';
import { logRefusal } from '../../../base/refusal-log.ts';
import { peerAddress } from '../../../transport/net/client-connection.ts';
import { isSecure } from '../../../transport/net/tls-gate.ts';
import type { Identity } from '../model/clients.ts';
import type { ClientWriter } from '../channel/client-writer.ts';
import type { Consumer } from '../channel/consuming/consumer.ts';
import { AMQP_LIMITS } from '../config.ts';
import { admitToVhost } from '../connection/admission.ts';
import { endpointsOf, type ConnectionEndpoints, type ConnectionInfo } from '../connection/connection-info.ts';
import type { ConnectionContext, OpenConnection } from '../connection/context.ts';
import { LoginLease } from '../connection/login-lease.ts';
import { OpenSession, type SessionLine } from '../connection/open-session.ts';
import { isTransient, replyErrorOf } from '../errors.ts';
import type { FieldTable } from '../wire/field-table.ts';
import type { Method } from '../wire/methods.ts';
import { ReplyError } from '../wire/reply.ts';
import { TranslatedChannel, type ChannelEvents } from './channel.ts';
import { inputOf, type PauseReason } from '../../../transport/net/connection-input.ts';
import type { PublishLedger } from '../../../transport/publishes/publish-ledger.ts';

/** The connection of another protocol, as the AMQP 0-9-1 model needs it. */
export interface ClientLine {
  /** As the management API shows it, such as `AMQP 1.0`. */
  readonly protocol: string;
  /** The listener under which the admin API lists the connection. */
  readonly listener: string;
  readonly containerId?: string;
  readonly isMoving?: SessionLine['isMoving'];
  /** Where the protocol records the client's publishes. The acknowledgements of all its channels wait for them. */
  readonly ledger: PublishLedger;
  /** The TCP or TLS socket. */
  readonly transport: Socket;
  readonly heartbeatSeconds: number;
  /** The bytes that wait to be written. Consumers pause while there are many, until `onDrain`. */
  bufferedBytes(): number;
  /** See `SessionLine.hasWaitingFrames`. */
  hasWaitingFrames?(): boolean;
  /** Gets a reason when the broker has no room for more publishes, and undefined when it has again. */
  onBackPressure?(reason: PauseReason | undefined): void;
  /** The broker ends the connection. Tell the client and close the socket. `end` has been called. */
  close(error: ReplyError): void;
}

/** A client whose credentials `context.access.login` has accepted. */
export interface Login {
  readonly identity: Identity;
  /** The password or token. Undefined for a certificate. */
  readonly secret: string | undefined;
  readonly mechanism: string;
  readonly vhost: string;
  /** `connection_name`, `product`, `version` and `platform` name the connection in lists and traces. */
  readonly clientProperties: FieldTable;
}

const CHANNEL_NUMBER_MAX = 65_535;
/** No frame limits the properties of a delivery. */
const FRAME_BYTES_MAX = 2 ** 31 - 1;
const CAPABILITIES = {
  consumerCancelNotify: true,
  connectionBlocked: false,
  authenticationFailureClose: true,
};

/**
 * A connection of another protocol to the exchanges and queues. It runs the same session as an AMQP 0-9-1 connection, without frames, so
 * routing, permissions, limits, faults and traces are the same, and it is listed with those connections.
 */
export class TranslatedConnection implements SessionLine, OpenConnection {
  readonly context: ConnectionContext;
  readonly connectionId: number;
  readonly frameMax = FRAME_BYTES_MAX;
  readonly out: SessionLine['out'];
  readonly session: OpenSession;
  readonly memory: Holder;
  running = true;
  readonly #line: ClientLine;
  readonly #endpoints: ConnectionEndpoints;
  readonly #connectedAt: number;
  readonly #login: LoginLease;
  readonly #channels = new Map<number, TranslatedChannel>();
  #lastNumber = 0;
  #due: Consumer[] = [];
  #isTickEnding = false;

  /** Throws 530 if the user may not open the virtual host, or a limit on connections is reached. */
  constructor(context: ConnectionContext, line: ClientLine, login: Login) {
    const vhost = admitToVhost(context, login.identity, login.vhost, line.transport);
    this.context = context;
    this.connectionId = context.nextConnectionId();
    this.#line = line;
    this.memory = holderOf(line.transport);
    this.memory.sayWhy ??= (reason) => this.closeConnection(new ReplyError(320, reason));
    this.#endpoints = endpointsOf(line.transport);
    this.#connectedAt = context.clock.now();
    this.out = {
      writer: this.#writer(),
      get bufferedBytes() {
        return line.bufferedBytes();
      },
      creditDue: (consumer) => {
        if (this.#due.push(consumer) === 1) setImmediate(() => this.onDrain());
      },
      flushSoon: () => undefined,
    };
    const settings = { vhost, capabilities: CAPABILITIES, channelMax: CHANNEL_NUMBER_MAX };
    this.session = new OpenSession(this, { ...login, ...settings });
    context.connections.set(this.connectionId, this);
    this.#login = new LoginLease(this.session, (reason) => this.closeConnection(new ReplyError(320, reason)));
    this.#login.begin(login.secret);
  }

  get listener(): string {
    return this.#line.listener;
  }

  get isAmqp10(): boolean {
    return this.#line.containerId !== undefined;
  }

  get ledger(): PublishLedger {
    return this.#line.ledger;
  }

  get hasWaitingFrames(): boolean {
    return this.#line.hasWaitingFrames?.() === true;
  }

  get isMoving(): SessionLine['isMoving'] {
    return this.#line.isMoving;
  }

  get address(): string {
    return peerAddress(this.#endpoints.peerHost, this.#endpoints.peerPort);
  }

  /** Throws 530 at the user's limit on channels. */
  openChannel(events: ChannelEvents): TranslatedChannel {
    if (!this.running) throw new ReplyError(320, 'the connection is closed');
    if (this.#channels.size >= CHANNEL_NUMBER_MAX)
      throw new ReplyError(530, `the connection has reached its limit of ${CHANNEL_NUMBER_MAX} channels`);
    let number = this.#lastNumber;
    do number = (number % CHANNEL_NUMBER_MAX) + 1;
    while (this.#channels.has(number));
    this.#lastNumber = number;
    const channel = new TranslatedChannel(this.session.channels.open(number), events, {
      session: this.session,
      endTickSoon: () => this.#endTickSoon(),
      forget: () => this.#channels.delete(number),
    });
    this.#channels.set(number, channel);
    return channel;
  }

  /** Replaces the password or token. False if the new one is invalid or belongs to another user. */
  renew(secret: string): Promise<boolean> {
    return this.#login.renew(secret);
  }

  /** Call it when the socket has drained, so that consumers go on. */
  onDrain(): void {
    if (this.#line.bufferedBytes() > AMQP_LIMITS.socketBufferBytes) return;
    for (const consumer of this.#due.splice(0)) {
      try {
        consumer.channel.refillCredit(consumer);
      } catch (caught) {
        this.onFailure(caught);
      }
    }
  }

  /** Resolves when every publish so far has its outcome. */
  publishesDone(): Promise<void> {
    this.session.endOfTick();
    return this.session.channels.publishesDone();
  }

  /**
   * Call it once the client has left, for any reason. It requeues unacknowledged messages and deletes exclusive queues, and resolves when
   * that is done. Repeated calls do nothing more.
   */
  end(): Promise<void> {
    if (!this.running) return this.session.end();
    this.running = false;
    this.context.connections.delete(this.connectionId);
    this.#login.end();
    this.session.publisher.batches.flush();
    const ended = this.session.end();
    this.session.onSocketClosed();
    this.context.supervise(ended);
    return ended;
  }

  closeConnection(error: ReplyError): void {
    if (!this.running) return;
    this.context.counters.refused_commands_total++;
    if (error.setting !== undefined) logRefusal(this.context, error.setting, error.message);
    void this.end();
    this.#line.close(error);
  }

  onBackPressure(reason: PauseReason | undefined): void {
    this.#line.onBackPressure?.(reason);
  }

  onFailure(caught: unknown): void {
    const error = replyErrorOf(caught);
    if (isTransient(error)) this.closeConnection(error);
    else
      this.context.log.error('Internal error while serving an AMQP client', { error: error.cause ?? error });
  }

  info(): ConnectionInfo {
    const { protocol, listener, transport, heartbeatSeconds } = this.#line;
    return {
      id: this.connectionId,
      protocol,
      listener,
      containerId: this.#line.containerId,
      ...this.#endpoints,
      connectedAt: this.#connectedAt,
      heartbeatSeconds,
      frameMax: this.context.config.maxFrameSize,
      bytesRead: transport.bytesRead,
      bytesWritten: transport.bytesWritten,
      sendPending: this.#line.bufferedBytes(),
      blocked: this.session.backPressure !== undefined,
      pauseReasons: inputOf(transport).reasons,
      secure: isSecure(transport),
      session: this.session,
    };
  }

  /** The publishes and settlements of one read go to the broker together. */
  #endTickSoon(): void {
    if (this.#isTickEnding) return;
    this.#isTickEnding = true;
    process.nextTick(() => {
      this.#isTickEnding = false;
      this.session.endOfTick();
      this.session.updateReading();
    });
  }

  #writer(): ClientWriter {
    const channels = this.#channels;
    const ignore = (): void => undefined;
    return {
      // The pair is one of the union's; TypeScript cannot see that for a name that is a parameter.
      method: (number, name, args) => channels.get(number)?.onMethod({ name, args } as unknown as Method),
      ack: (number, tag) => channels.get(number)?.onConfirm(tag, true),
      nack: (number, tag) => channels.get(number)?.onConfirm(tag, false),
      deliver: (number, consumerTag, tag, ...[redelivered, content]) =>
        channels.get(number)?.onDeliver(consumerTag, tag, redelivered, content),
      getOk: ignore,
      return: ignore,
    };
  }
}
