import type { Socket } from 'node:net';
import { Slice } from '../../../base/slices.ts';
import type { BodyClaim } from '../../../base/body-budget.ts';
import { realTime, type Timer } from '../../../base/clock.ts';
import type { PeerConnection } from '../../../transport/net/tcp-listener.ts';
import { peerNameOf } from '../../../transport/net/tls-gate.ts';
import { AMQP_LIMITS } from '../config.ts';
import { ContentBudget, type BudgetedLine } from '../connection/content-budget.ts';
import type { PeerSocket } from '../connection/peer-socket.ts';
import { TranslatedConnection } from '../translated/connection.ts';
import { ReplyError } from '../wire/reply.ts';
import { STOMP_LIMITS } from './config.ts';
import { StompError } from './errors.ts';
import { heartbeatsOf, logIn, versionOf, type Heartbeats } from './login.ts';
import { Output } from './output.ts';
import type { StompContext } from './sessions.ts';
import { refusalOf } from './refusals.ts';
import { StompSession } from './session.ts';
import { BodyTooLarge, FrameError, FrameParser } from './wire/frame-parser.ts';
import type { Frame } from './wire/frame.ts';
import { originOfSocket } from '../../../transport/net/consumer-connection.ts';
import type { LoginDeadline } from '../../kit/hosting/login-deadline.ts';
import { inputOf, type ConnectionInput, type PauseReason } from '../../../transport/net/connection-input.ts';
import { FRAMING_BYTES } from '../connection/publish-scheduler.ts';
import { OPERATIONS } from './operations/index.ts';
import type { ConnectionContext } from '../connection/context.ts';
import { Heartbeat, type HeartbeatLine } from '../connection/heartbeat.ts';
import { PublishLedger } from '../../../transport/publishes/publish-ledger.ts';
import { holderOf } from '../../../base/memory/holder.ts';
import { reportError, reportSilence } from '../connection/failures.ts';
import { replyErrorOf } from '../errors.ts';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

export interface StompLine {
  readonly listener: string;
  readonly socket: PeerSocket;
  /** The TCP or TLS socket. It differs from `socket` for a WebSocket. */
  readonly transport: Socket;
  readonly loginDeadline: LoginDeadline;
}

interface HeartbeatParts {
  readonly socket: PeerSocket;
  readonly transport: Socket;
  readonly output: Output;
}

/** One client connection: it reads frames, runs them one after the other, and closes in order. */
export class StompConnection implements PeerConnection, BudgetedLine {
  readonly input: ConnectionInput;
  readonly #context: StompContext;
  readonly #line: StompLine;
  readonly #output: Output;
  readonly #parser = new FrameParser({ ...STOMP_LIMITS, bodyBytes: STOMP_LIMITS.anonymousBodyBytes });
  readonly #budget: ContentBudget;
  readonly #claim: BodyClaim;
  readonly #slice = new Slice();
  #amqp: TranslatedConnection | undefined;
  #session: StompSession | undefined;
  #timer: Timer | undefined;
  #stopHeartbeats: (() => void) | undefined;
  /** What the next frame has to wait for. */
  #heldFor: PauseReason | undefined;
  #lastWait: Promise<void> | undefined;
  #hasInputEnded = false;
  /** No more frames are run. */
  #isClosing = false;

  constructor(context: StompContext, line: StompLine) {
    const { socket, transport } = line;
    const { bodies } = context.amqp;
    this.#context = context;
    this.#line = line;
    this.input = inputOf(socket);
    this.#output = new Output(socket, socket !== transport);
    this.#budget = new ContentBudget(bodies, this);
    this.#claim = this.#budget.claim();
    line.loginDeadline.start();
    eventsOf(socket).on('data', (chunk: Buffer) => this.#onData(chunk));
    eventsOf(socket).on('drain', () => {
      this.#amqp?.onDrain();
      this.#updateReading();
    });
    // The close event follows every error.
    socket.on('error', () => undefined);
    eventsOf(socket).once('end', () => this.#onInputEnded());
    eventsOf(socket).once('close', () => this.#onSocketClosed());
    // A client may have sent nothing and left while this code was being loaded.
    if (socket.readableEnded) this.#onInputEnded();
  }

  get running(): boolean {
    return this.#session !== undefined && !this.#isClosing;
  }

  endDeliveries(): boolean | undefined {
    return this.#amqp?.session.endDeliveries();
  }

  drain(): void {
    // Acknowledgements that have already arrived still count, or their messages would be delivered again.
    if (this.#heldFor === 'time-slice') {
      this.#heldFor = undefined;
      this.#runFrames(true);
    }
    if (this.#amqp === undefined) this.destroy();
    else if (!this.#isClosing) this.#context.amqp.supervise(this.#leave(this.#amqp));
  }

  /** Ends only the output. The input is read to its end, for the sends whose outcome the client will never learn. */
  async #leave(amqp: TranslatedConnection): Promise<void> {
    amqp.session.endDeliveries();
    amqp.session.leave();
    await this.#lastWait;
    await amqp.publishesDone();
    if (this.#isClosing) return;
    StompError.of(new ReplyError(320, this.#context.amqp.stopReason())).writeTo(this.#output, {});
    this.#output.flush();
    this.#line.socket.end();
    this.#destroyAfter(AMQP_LIMITS.closeTimeoutMs);
  }

  destroy(): void {
    this.#isClosing = true;
    this.#line.socket.destroy();
  }

  closeConnection(error: ReplyError): void {
    this.#onError(error);
  }

  #onData(chunk: Buffer): void {
    if (this.#isClosing) return;
    this.#parser.push(chunk);
    this.#runFrames();
  }

  #runFrames(isLastTurn = false): void {
    while (this.#heldFor === undefined && !this.#isClosing) {
      if (!isLastTurn && this.#parser.pendingBytes > 0 && this.#slice.isSpent()) {
        this.#waitFor('time-slice', this.#slice.next());
        break;
      }
      let frame: Frame | undefined;
      try {
        frame = this.#parser.next();
        if (frame === undefined) break;
        this.#claim.release();
        this.#run(frame);
      } catch (caught) {
        this.#refuse(frame, caught);
      }
    }
    const { pendingBytes } = this.#parser;
    if (this.#hasInputEnded && this.#heldFor === undefined) this.#close();
    else if (pendingBytes === 0) this.#claim.release();
    else if (this.running && !this.#claim.holdOrWait(pendingBytes)) this.#budget.onOverBudget();
    this.#updateReading();
  }

  #run(frame: Frame): void {
    if (this.#amqp?.session.isLeaving === true && !isUnansweredSend(frame)) return;
    const session = this.#session;
    const behind = session && this.#context.amqp.placement.current();
    const paced = session && frame.command === 'SEND' ? this.#countSend(frame) : undefined;
    const pause = behind?.then(() => paced) ?? paced;
    if (session === undefined) this.#waitFor('pending-requests', this.#connect(frame), frame);
    else if (pause === undefined) {
      const running = runFrame(session, frame);
      if (running !== undefined) this.#waitFor('pending-requests', running, frame);
    } else {
      const running = pause.then(() => (this.running ? runFrame(session, frame) : undefined));
      this.#waitFor(paced === undefined ? 'pending-requests' : 'quota', running, frame);
    }
  }

  #waitFor(reason: PauseReason, running: Promise<unknown>, frame?: Frame): void {
    this.#heldFor = reason;
    this.#lastWait = running
      .catch((caught: unknown) => this.#refuse(frame, caught))
      .then(() => {
        this.#heldFor = undefined;
        this.#runFrames();
      });
    this.#context.amqp.supervise(this.#lastWait);
  }

  /** Returns the pause that the user's quota asks for. */
  #countSend({ body }: Frame): Promise<void> | undefined {
    this.#context.amqp.publishScheduler.count(this.input, body.length + FRAMING_BYTES);
    return this.#amqp?.session.quota?.pace({ messages: 1, bytes: body.length });
  }

  async #connect({ command, headers }: Frame): Promise<void> {
    if (command !== 'CONNECT' && command !== 'STOMP') {
      throw new StompError('Illegal command', 'You must log in using CONNECT first');
    }
    const { amqp: shared, config } = this.#context;
    const { listener, socket, transport } = this.#line;
    const output = this.#output;
    const version = versionOf(headers);
    const heartbeats = heartbeatsOf(headers);
    const login = await logIn(
      this.#context,
      headers,
      peerNameOf(transport, shared.tls),
      originOfSocket(transport, 'stomp'),
    );
    if (this.#isClosing) return;
    this.#parser.version = output.version = version;
    this.#parser.limits = { ...STOMP_LIMITS, bodyBytes: shared.config.maxMessageSize };
    const line = {
      ...{ listener, transport, heartbeatSeconds: heartbeats.fromClient },
      protocol: `${socket === transport ? '' : 'Web '}STOMP ${version}`,
      ledger: new PublishLedger(() => this.#heldFor === 'time-slice'),
      bufferedBytes: () => output.bufferedBytes,
      hasWaitingFrames: () => this.#heldFor === 'pending-requests',
      onBackPressure: () => {
        this.#updateReading();
        this.#endIfAbandoned();
      },
      close: (error: ReplyError) => this.#finish(StompError.of(error)),
    };
    const amqp = (this.#amqp = new TranslatedConnection(shared, line, login));
    this.#session = new StompSession({
      ...{ amqp, output, topicExchange: config.topicExchange },
      onError: (caught, receipt) => this.#onError(caught, receipt),
      isRunning: () => this.running,
      close: () => this.#finish(),
    });
    this.#line.loginDeadline.end();
    if (!socket.destroyed) {
      this.#stopHeartbeats = startHeartbeats(shared, heartbeats, { socket, transport, output });
    }
    output.reply('CONNECTED', {
      version,
      session: this.#session.id,
      'heart-beat': `${heartbeats.toClient * 1000},${heartbeats.fromClient * 1000}`,
      // Clients such as stomp-php choose their dialect by this name.
      server: `${shared.config.serverProduct}/${shared.config.serverVersion}`,
    });
    await amqp.session.vhost.opening;
  }

  #updateReading(): void {
    const unread = this.#output.isBackedUp ? 'unread-output' : undefined;
    this.input.waitFor(this.#amqp?.session.backPressure ?? unread ?? this.#heldFor);
  }

  #refuse(frame: Frame | undefined, caught: unknown): void {
    if (frame !== undefined) this.#session?.transactions.onRefused(frame);
    this.#onError(caught, frame?.headers.get('receipt'));
  }

  #onError(caught: unknown, receipt?: string): void {
    if (this.#amqp?.running === false) return;
    const error = refusalOf(caught, this.#context.amqp, this.#session);
    if (error.isFatal) this.#reportFailure(caught, error);
    if (error.isFatal) this.#close(error, receipt);
    else error.writeTo(this.#output, { 'receipt-id': receipt });
  }

  /** Bad frames before the login may be a probe in another protocol. The text of a later one may quote a header. */
  #reportFailure(caught: unknown, { title }: StompError): void {
    const memory = holderOf(this.#line.transport);
    const session = this.#amqp?.session;
    const isOwn =
      caught instanceof StompError || caught instanceof FrameError || caught instanceof BodyTooLarge;
    if (!isOwn) reportError(memory, session, replyErrorOf(caught), undefined);
    else if (session !== undefined) reportError(memory, session, new ReplyError(502, title), undefined);
  }

  /** Closes the connection once the earlier sends have their receipts. */
  #close(error?: StompError, receipt?: string): void {
    if (this.#isClosing) {
      // One of the sends that the close waits for has failed.
      error?.writeTo(this.#output, { 'receipt-id': receipt });
      return;
    }
    this.#amqp?.ledger.endWaits();
    this.#stopReading();
    if (this.#amqp === undefined || this.#line.socket.destroyed) this.#finish(error, receipt);
    else void this.#amqp.publishesDone().then(() => this.#finish(error, receipt));
  }

  #finish(error?: StompError, receipt?: string): void {
    const { socket } = this.#line;
    void this.#amqp?.end();
    if (socket.writableEnded || socket.destroyed) return;
    this.#stopReading();
    error?.writeTo(this.#output, { 'receipt-id': receipt });
    this.#output.flush();
    socket.end();
  }

  /** The rest of the input is read and discarded, because a reset could make the client miss the last frame. */
  #stopReading(): void {
    this.#isClosing = true;
    this.#parser.clear();
    this.#claim.release();
    this.#stopHeartbeats?.();
    this.input.stopPausing();
    if (!this.#line.socket.destroyed) this.#destroyAfter(AMQP_LIMITS.closeTimeoutMs);
  }

  #onInputEnded(): void {
    this.#hasInputEnded = true;
    this.#runFrames();
  }

  /** The frames that arrived before the close are still run: a client may send and leave without waiting. */
  #onSocketClosed(): void {
    this.#timer?.cancel();
    this.#stopHeartbeats?.();
    if (!this.#isClosing) for (const chunk of this.input.takeUnread()) this.#parser.push(chunk);
    this.#onInputEnded();
    this.#endIfAbandoned();
  }

  /** The session of a client that has left must not wait for the broker to have room again. */
  #endIfAbandoned(): void {
    const hasRoom = this.#amqp?.session.backPressure === undefined;
    if (!this.#line.socket.destroyed || (hasRoom && !this.#isClosing)) return;
    this.#stopReading();
    this.#finish();
  }

  #destroyAfter(delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = realTime(this.#context.amqp.clock).after(delayMs, () => this.destroy());
  }
}

function isUnansweredSend({ command, headers }: Frame): boolean {
  return command === 'SEND' && !headers.has('receipt') && !headers.has('transaction');
}

/** These decide themselves when their receipt is due. */
const OWN_RECEIPTS: ReadonlySet<string> = new Set(['SEND', 'COMMIT', 'DISCONNECT']);

/** Runs a frame of a client that has logged in. Later frames must wait for the promise, if there is one. */
function runFrame(session: StompSession, frame: Frame): Promise<void> | undefined {
  const operation = OPERATIONS.get(frame.command);
  if (operation === undefined)
    throw new StompError('Bad command', `Could not interpret command "${frame.command}"\n`);
  const running = operation(session, frame) ?? undefined;
  if (OWN_RECEIPTS.has(frame.command)) return running;
  const receipt = frame.headers.get('receipt');
  if (running !== undefined) return running.then(() => session.parts.output.receipt(receipt));
  session.parts.output.receipt(receipt);
  return undefined;
}

/** Starts the heartbeats of both directions, which have separate intervals in STOMP. Returns the function that stops them. */
function startHeartbeats(
  { clock, log }: Pick<ConnectionContext, 'clock' | 'log'>,
  { fromClient, toClient }: Heartbeats,
  { socket, transport, output }: HeartbeatParts,
): () => void {
  const lineFor = (isSending: boolean): HeartbeatLine => ({
    // A large WebSocket message counts while it is still arriving.
    get bytesRead() {
      return transport.bytesRead;
    },
    get bytesWritten() {
      return socket.bytesWritten;
    },
    get paused() {
      return isSending || inputOf(socket).isPaused;
    },
    sendHeartbeat: () => {
      if (isSending) output.heartbeat();
    },
    onDeadPeer: () => {
      log.warn('Closing a STOMP connection that missed its heartbeats', { peer: transport.remoteAddress });
      reportSilence(holderOf(transport), undefined);
      socket.destroy();
    },
  });
  const both = [
    new Heartbeat(realTime(clock), lineFor(true), toClient),
    new Heartbeat(realTime(clock), lineFor(false), fromClient),
  ];
  return () => {
    for (const heartbeat of both) heartbeat.stop();
  };
}
