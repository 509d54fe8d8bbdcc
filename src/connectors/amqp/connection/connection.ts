import type { Socket } from 'node:net';
import type { Slice } from '../../../base/slices.ts';
import { SlicedInput } from '../../../transport/net/sliced-input.ts';
import { realTime, type Timer } from '../../../base/clock.ts';
import { holderOf, type Holder } from '../../../base/memory/holder.ts';
import { logRefusal } from '../../../base/refusal-log.ts';
import type { PeerConnection } from '../../../transport/net/tcp-listener.ts';
import { isSecure, peerNameOf } from '../../../transport/net/tls-gate.ts';
import { AMQP_LIMITS } from '../config.ts';
import { isTransient, replyErrorOf } from '../errors.ts';
import type { CommandSink, PublishMethod, OversizeContent } from '../wire/command-reader.ts';
import { CommandReader } from '../wire/command-reader.ts';
import { FrameParser } from '../wire/frame-parser.ts';
import { HEARTBEAT_FRAME, PROTOCOL_HEADER } from '../wire/frames.ts';
import { type Method, type MethodName, shapeOf } from '../wire/methods.ts';
import { ReplyError } from '../wire/reply.ts';
import type { Channels } from './channels.ts';
import { ContentBudget } from './content-budget.ts';
import type { ConnectionContext } from './context.ts';
import { Handshake } from './handshake.ts';
import { type HeartbeatLine, Heartbeat } from './heartbeat.ts';
import { type ConnectionEndpoints, type ConnectionInfo, endpointsOf } from './connection-info.ts';
import { type SessionLine, OpenSession } from './open-session.ts';
import { LOGIN_FRAME_BYTES } from '../../../transport/net/credentials.ts';
import { LoginLease } from './login-lease.ts';
import { Outbound } from './outbound.ts';
import type { PeerSocket } from './peer-socket.ts';
import { peerAddress } from '../../../transport/net/client-connection.ts';
import { originOfSocket } from '../../../transport/net/consumer-connection.ts';
import { SHARED_PORT } from '../access/login.ts';
import type { LoginDeadline } from '../../kit/hosting/login-deadline.ts';
import type { SessionContext } from '../../kit/hosting/protocol.ts';
import { needsReconnect } from '../../kit/reconnect.ts';
import { admitToVhost } from './admission.ts';
import { inputOf, type ConnectionInput, type PauseReason } from '../../../transport/net/connection-input.ts';
import { FRAMING_BYTES } from './publish-scheduler.ts';
import { ProtocolHeader } from '../wire/protocol-header.ts';
import { reportError, reportSilence } from './failures.ts';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

/**
 * header → handshake → running → closing (we sent connection.close) → closed. A stop closes a connection through `leaving` instead, in which
 * it still stores the publishes whose outcome the client will never learn. It sends everything else again after it has reconnected.
 */
type Phase = 'header' | 'handshake' | 'running' | 'leaving' | 'closing' | 'closed';

/** The pauses that the management API shows as `blocked`. */
const BLOCKING = ['resource-alarm', 'quota', 'request-memory', 'pending-writes', 'pending-requests'] as const;

/**
 * One client connection: its socket, its frames and its lifecycle. `OpenSession` handles everything
 * after connection.open.
 */
export class AmqpConnection implements PeerConnection, CommandSink, SessionLine, HeartbeatLine {
  readonly context: ConnectionContext;
  readonly connectionId: number;
  readonly ledger = undefined;
  readonly out: Outbound;
  readonly input: ConnectionInput;
  readonly memory: Holder;
  readonly #socket: PeerSocket;
  readonly #transport: Socket;
  readonly #reader: CommandReader;
  readonly #parser: FrameParser;
  readonly #handshake: Handshake;
  readonly #header = new ProtocolHeader();
  readonly #frames: SlicedInput;
  /** The size of the publishes in the read that is being parsed. */
  #publishedBytes = 0;
  #session: OpenSession | undefined;
  #login: LoginLease | undefined;
  #phase: Phase = 'header';
  #timer: Timer | undefined;
  readonly #loginDeadline: LoginDeadline;
  readonly #endpoints: ConnectionEndpoints;
  readonly #connectedAt: number;
  #heartbeatSeconds = 0;
  #heartbeat: Heartbeat | undefined;
  #endsAtOpen = false;
  /**
   * Set after a protocol or framing error. All further input is discarded, because it cannot be
   * parsed.
   */
  #discardsInput = false;
  frameMax = 4096;

  /** `transport` is the TCP or TLS socket. It differs from `socket` for a WebSocket. */
  constructor(
    context: ConnectionContext,
    socket: PeerSocket,
    { socket: transport, loginDeadline }: SessionContext,
  ) {
    this.context = context;
    this.connectionId = context.nextConnectionId();
    this.#loginDeadline = loginDeadline;
    this.out = new Outbound(socket, context.flushes);
    this.input = inputOf(socket);
    this.#frames = new SlicedInput(this.input, (chunk) => this.#parse(chunk));
    this.#socket = socket;
    this.memory = holderOf(transport);
    this.memory.sayWhy = (reason) => this.closeConnection(new ReplyError(320, reason), undefined);
    this.#endpoints = endpointsOf(transport);
    this.#transport = transport;
    this.#connectedAt = context.clock.now();
    this.#reader = new CommandReader(
      this,
      context.config.maxMessageSize,
      new ContentBudget(context.bodies, this),
    );
    this.#parser = new FrameParser(this.#reader);
    this.#parser.setFrameMax(LOGIN_FRAME_BYTES);
    this.#handshake = new Handshake({
      config: context.config,
      strict: context.strict,
      version: context.version,
      access: context.access,
      admit: (identity, vhost) => admitToVhost(context, identity, vhost, transport),
      certificateName: peerNameOf(transport, context.tls),
      origin: originOfSocket(transport, socket === transport ? SHARED_PORT : 'amqp-websocket'),
      writer: this.out.writer,
      onTuned: (frameMax, heartbeatSeconds) => this.#onTuned(frameMax, heartbeatSeconds),
      onLoginEnded: (failure) => {
        if (failure !== undefined) this.onError(failure);
        this.out.flushSoon();
      },
    });
    loginDeadline.start();
    eventsOf(socket).on('data', (chunk: Buffer) => this.#frames.push(chunk));
    // Connection resets are routine, and the close event follows.
    socket.on('error', () => undefined);
    eventsOf(socket).once('close', () => {
      for (const chunk of this.input.takeUnread()) this.#frames.push(chunk);
      context.supervise(this.#frames.ended(() => this.#onSocketClosed()));
    });
  }

  get slice(): Slice {
    return this.#frames.slice;
  }

  get running(): boolean {
    return this.#phase === 'running' || this.#phase === 'leaving';
  }

  get hasLoggedIn(): boolean {
    return this.#session !== undefined;
  }

  onFailure(caught: unknown): void {
    const error = replyErrorOf(caught);
    if (!isTransient(error)) {
      this.context.log.error('Internal error while serving an AMQP client', { error: error.cause ?? error });
      return;
    }
    // Another node leads the partition, or soon will. A client that reconnects reaches that node
    // and gets its unacknowledged messages again.
    if (this.running)
      this.context.log.info('Closing an AMQP connection because this node cannot serve it at the moment', {
        reason: error.replyText,
      });
    this.closeConnection(error, undefined);
  }

  get address(): string {
    return peerAddress(this.#endpoints.peerHost, this.#endpoints.peerPort);
  }

  /** What is known of an open connection; undefined before connection.open. */
  info(): ConnectionInfo | undefined {
    const session = this.#session;
    if (session === undefined) return undefined;
    return {
      id: this.connectionId,
      protocol: 'AMQP 0-9-1',
      listener: 'amqp',
      ...this.#endpoints,
      connectedAt: this.#connectedAt,
      heartbeatSeconds: this.#heartbeatSeconds,
      frameMax: this.frameMax,
      bytesRead: this.bytesRead,
      bytesWritten: this.bytesWritten,
      sendPending: this.out.bufferedBytes,
      blocked: BLOCKING.some((reason) => this.input.has(reason)),
      pauseReasons: inputOf(this.#transport).reasons,
      secure: isSecure(this.#transport),
      session,
    };
  }

  // Heartbeats

  get bytesRead(): number {
    return this.#socket.bytesRead;
  }

  get bytesWritten(): number {
    return this.#socket.bytesWritten;
  }

  get paused(): boolean {
    return this.input.isPaused;
  }

  sendHeartbeat(): void {
    this.out.writer.raw(HEARTBEAT_FRAME);
    this.out.flush();
  }

  onDeadPeer(): void {
    this.context.log.warn('Closing an AMQP connection that missed its heartbeats', {
      connection: this.connectionId,
    });
    reportSilence(this.memory, this.#session);
    this.#socket.destroy();
  }

  // Lifecycle

  endDeliveries(): boolean | undefined {
    return this.#session?.endDeliveries();
  }

  drain(): void {
    const session = this.#session;
    if (this.#phase !== 'running' || session === undefined) {
      if (this.#phase === 'handshake' && this.#handshake.abandon()) this.#hangUp(true);
      else this.#socket.destroy();
      return;
    }
    this.context.supervise(this.#leave(session));
  }

  async #leave(session: OpenSession): Promise<void> {
    session.endDeliveries();
    await this.#frames.handled();
    if (!this.running) return;
    this.#phase = 'leaving';
    session.leave();
    await session.channels.finished();
    if (!(this.running as boolean)) return;
    this.#writeClose(new ReplyError(320, this.context.stopReason()), undefined);
    this.out.flush();
    this.out.isMuted = true;
  }

  destroy(): void {
    this.#socket.destroy();
  }

  /**
   * Sends connection.close, ends the channels, and destroys the socket if close-ok does not arrive
   * in time.
   */
  closeConnection(error: ReplyError, culprit: MethodName | undefined): void {
    if (this.#phase === 'closing' || this.#phase === 'closed') return;
    if (error.setting !== undefined) logRefusal(this.context, error.setting, error.message);
    reportError(this.memory, this.#session, error, culprit);
    this.#phase = 'closing';
    // Publishes that were read before the problem stay published.
    this.#session?.publisher.batches.flush();
    this.#writeClose(error, culprit);
    this.#endSession();
    this.out.flushSoon();
    this.input.waitFor(undefined);
  }

  #writeClose(error: ReplyError, culprit: MethodName | undefined): void {
    const shape = error.culprit ?? (culprit === undefined ? { classId: 0, methodId: 0 } : shapeOf(culprit));
    this.context.counters.refused_commands_total++;
    this.out.writer.method(0, 'connection.close', {
      replyCode: error.code,
      replyText: error.replyText,
      failedClassId: shape.classId,
      failedMethodId: shape.methodId,
    });
    this.#destroyAfter(AMQP_LIMITS.closeTimeoutMs);
  }

  /**
   * Ends a handshake that an outage has interrupted. Bunny gives up after connection.close in a handshake, so there is none. After
   * connection.tune it waits for connection.open, because CloudAMQP's client crashes if it cannot write that.
   */
  #hangUp(hasJustTuned: boolean): void {
    this.#phase = 'closing';
    this.#endsAtOpen = hasJustTuned;
    this.out.flush();
    if (!hasJustTuned) this.#socket.end();
    this.#destroyAfter(AMQP_LIMITS.closeTimeoutMs);
  }

  #endSession(): void {
    this.#reader.stop();
    if (this.#session !== undefined) this.context.supervise(this.#session.end());
  }

  #destroyAfter(delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = realTime(this.context.clock).after(delayMs, () => this.#socket.destroy());
  }

  // Reading

  onBackPressure(reason: PauseReason | undefined): void {
    this.input.waitFor(reason);
  }

  #parse(chunk: Buffer): number {
    let left = 0;
    this.#publishedBytes = 0;
    try {
      const rest = this.#phase === 'header' ? this.#onHeaderBytes(chunk) : chunk;
      if (rest !== undefined && rest.length > 0 && !this.#discardsInput)
        left = rest.length - this.#parser.push(rest, this.#frames.slice);
    } catch (caught) {
      // After a framing error, the start of the next frame cannot be found.
      this.#discardsInput = true;
      this.onError(caught, undefined);
    }
    if (this.#session === undefined) {
      this.out.flushSoon();
    } else {
      this.context.publishScheduler.count(this.input, this.#publishedBytes);
      this.#session.endOfTick();
      this.#session.updateReading();
    }
    return chunk.length - left;
  }

  /** Closes the connection for an error that no channel handled. */
  onError(caught: unknown, culprit?: MethodName): void {
    if (this.#phase === 'closing') return;
    const error = replyErrorOf(caught);
    if (error.code === 541) this.onFailure(caught);
    if (this.#phase === 'handshake' && needsReconnect(caught)) {
      this.#hangUp(this.#handshake.abandon());
      return;
    }
    const login = error.code === 403 && this.#phase === 'handshake';
    if (login && !this.#handshake.capabilities.authenticationFailureClose) {
      // Old clients do not expect an answer here: they are kept waiting, and then cut off.
      this.#phase = 'closing';
      this.#destroyAfter(AMQP_LIMITS.loginPenaltyMs);
      return;
    }
    this.closeConnection(error, culprit);
  }

  /** Waits for the protocol header; returns what follows it. */
  #onHeaderBytes(chunk: Buffer): Buffer | undefined {
    const rest = this.#header.take(chunk);
    if (rest === undefined) return undefined;
    if (rest === 'refused') {
      this.#phase = 'closed';
      this.#discardsInput = true;
      this.#socket.end(PROTOCOL_HEADER);
      return undefined;
    }
    this.#phase = 'handshake';
    // A client whose connection ends before it has sent its password cannot take that for a refusal.
    const behind = this.context.placement.current();
    if (behind === undefined) this.#handshake.begin();
    else this.context.supervise(this.#beginAfter(behind));
    return rest;
  }

  async #beginAfter(behind: Promise<void>): Promise<void> {
    try {
      await behind;
      if (this.#phase === 'handshake') this.#handshake.begin();
    } catch (caught) {
      if (this.#phase === 'handshake') this.onError(caught);
    }
    this.out.flushSoon();
  }

  onMethod(channel: number, method: Method): void {
    try {
      this.#takeMethod(channel, method);
    } catch (caught) {
      this.onError(caught, method.name);
    }
  }

  #takeMethod(channel: number, method: Method): void {
    if (this.#phase === 'closing') {
      this.#onMethodWhileClosing(channel, method);
    } else if (this.#phase === 'leaving') {
      // An answer to the client's own close would say that all its commands have run.
      if (this.out.isMuted && method.name.startsWith('connection.close')) this.#socket.end();
    } else if (channel === 0) {
      this.#onConnectionMethod(method);
    } else if (method.name.startsWith('connection.')) {
      throw new ReplyError(503, 'unimplemented method');
    } else {
      this.#runningChannels().onMethod(channel, method);
    }
  }

  onPublish(channel: number, publish: PublishMethod, properties: Buffer, body: Buffer): void {
    if (this.#dropsPublish(channel)) return;
    const bytes = properties.length + body.length;
    this.#publishedBytes += bytes + FRAMING_BYTES;
    const pause = this.#session?.quota?.pace({ messages: 1, bytes });
    if (pause !== undefined) {
      this.#parser.interrupt();
      this.#frames.holdDuring('quota', pause);
    }
    try {
      this.#runningChannels().onPublish(channel, publish, properties, body);
    } catch (caught) {
      this.onError(caught, 'basic.publish');
    }
  }

  onOversize(channel: number, publish: PublishMethod, content: OversizeContent): void {
    if (this.#dropsPublish(channel)) return;
    try {
      this.#runningChannels().onOversize(channel, publish, content);
    } catch (caught) {
      this.onError(caught, 'basic.publish');
    }
  }

  #dropsPublish(channel: number): boolean {
    if (this.#phase !== 'leaving') return this.#phase === 'closing';
    return this.#session?.channels.isUnanswered(channel) !== true;
  }

  #runningChannels(): Channels {
    if (this.#session === undefined || !this.running) {
      throw new ReplyError(504, 'unexpected method before connection.open');
    }
    return this.#session.channels;
  }

  #onConnectionMethod(method: Method): void {
    if (method.name === 'connection.close') {
      this.context.supervise(this.#onClose());
    } else if (this.#phase === 'handshake') {
      const session = this.#handshake.step(method);
      if (session === undefined) return;
      this.#session = new OpenSession(this, session);
      this.#phase = 'running';
      this.context.connections.set(this.connectionId, this);
      this.#loginDeadline.end();
      this.#login = new LoginLease(this.#session, (reason) =>
        this.closeConnection(new ReplyError(320, reason), undefined),
      );
      this.#login.begin(session.secret);
    } else if (method.name === 'connection.update-secret') {
      this.context.supervise(
        this.#onNewSecret(method.args.newSecret).catch((caught: unknown) =>
          this.onError(caught, method.name),
        ),
      );
    } else {
      throw new ReplyError(504, 'unexpected method in connection state running');
    }
  }

  async #onNewSecret(secret: Uint8Array): Promise<void> {
    const fits = await this.#login?.renew(Buffer.from(secret).toString('utf8'));
    if (this.#phase !== 'running') return;
    if (fits === true) this.out.writer.method(0, 'connection.update-secret-ok', {});
    else {
      const refused = new ReplyError(530, 'New secret was refused by one of the backends');
      this.closeConnection(refused, 'connection.update-secret');
    }
    this.out.flushSoon();
  }

  #onMethodWhileClosing(channel: number, method: Method): void {
    if (channel !== 0) return;
    if (method.name === 'connection.close-ok' || (method.name === 'connection.open' && this.#endsAtOpen)) {
      this.#socket.end();
    } else if (method.name === 'connection.close') {
      this.out.writer.method(0, 'connection.close-ok', {});
      this.out.flushSoon();
    }
  }

  #onTuned(frameMax: number, heartbeatSeconds: number): void {
    this.frameMax = frameMax;
    this.#parser.setFrameMax(frameMax);
    this.out.writer.setFrameMax(frameMax);
    this.#heartbeatSeconds = heartbeatSeconds;
    this.#heartbeat = new Heartbeat(realTime(this.context.clock), this, heartbeatSeconds);
  }

  async #onClose(): Promise<void> {
    this.#phase = 'closing';
    this.#reader.stop();
    this.#timer?.cancel();
    this.#session?.publisher.batches.flush();
    await this.#session?.end();
    this.out.writer.method(0, 'connection.close-ok', {});
    this.out.flush();
    this.#socket.end();
    this.#destroyAfter(AMQP_LIMITS.closeTimeoutMs);
  }

  #onSocketClosed(): void {
    this.#phase = 'closed';
    this.context.connections.delete(this.connectionId);
    this.#timer?.cancel();
    this.#login?.end();
    this.#heartbeat?.stop();
    this.#session?.onSocketClosed();
    this.#endSession();
  }
}
