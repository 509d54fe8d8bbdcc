import type { Duplex } from 'node:stream';
import { Slice } from '../../base/slices.ts';
import { peerTimeout } from '../../base/peer-timeout.ts';
import { OVER_BUDGET_TEXT, type BodyBudget } from '../../base/body-budget.ts';
import { realTime, type Clock, type Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { holderOf } from '../../base/memory/holder.ts';
import { readError } from './delivery-state.ts';
import type { Connection, Dialect, Link, OpenAnswer } from './dialect.ts';
import { Handshake } from './endpoints/handshake.ts';
import { CLIENT_IDLE_MS_MIN, PromptAnswers, sendHeartbeats, watchSilence } from './endpoints/heartbeat.ts';
import { Intake, type IntakeOwner } from './endpoints/intake.ts';
import { readPerformative, Sessions } from './endpoints/sessions.ts';
import type { ConnectionState } from './endpoints/shared.ts';
import { FRAME_BYTES_MIN, FRAME_TYPES, FrameReader, framingError } from './frames/frame-reader.ts';
import { Output } from './frames/output.ts';
import { endingValue, openValue, readOpen, type Open } from './frames/performatives.ts';
import { FieldReader } from './frames/traffic.ts';
import { DEFAULT_LIMITS, type Limits } from './limits.ts';
import { readDescriptor } from './message/sections.ts';
import { refusalOf } from './refusal.ts';
import { CODES } from './types/composite.ts';
import { AmqpError, CONDITIONS, type ErrorInfo } from './types/errors.ts';
import { TransactionParts } from './transaction-parts.ts';
import { inputOf, type ConnectionInput } from '../net/connection-input.ts';
import { PublishLedger } from '../publishes/publish-ledger.ts';
import { reportConnectionFailure } from '../net/connection-failures.ts';
import { eventsOf } from '../net/connection-scope.ts';

/** The time for a client to read the `close` and end its side of the stream. */
const LINGER_MS = 2_000;

export interface TransportContext {
  readonly bodies: BodyBudget;
  readonly clock: Clock;
  readonly log: Log;
}

type Join = (createDialect: (connection: Connection) => Dialect, limits: Partial<Limits>) => Connection;

const expectedJoins = new WeakMap<Duplex, Join>();

/** For a stream that is being served already: its next `serveConnection` calls `join`, which adds the dialect to that connection. */
export function expectJoin(stream: Duplex, join: Join): void {
  expectedJoins.set(stream, join);
}

/** Whether the stream is AMQP 1.0 whose first bytes have been read, so that it must go to `serveConnection` without a look at them. */
export function isJoinExpected(stream: Duplex): boolean {
  return expectedJoins.has(stream);
}

/** Serves AMQP 1.0 on a stream, which must begin with the client's protocol header. */
export function serveConnection(
  stream: Duplex,
  context: TransportContext,
  createDialect: (connection: Connection) => Dialect,
  limits: Partial<Limits> = {},
): Connection {
  const join = expectedJoins.get(stream);
  expectedJoins.delete(stream);
  if (join !== undefined) return join(createDialect, limits);
  return new ConnectionEndpoint(stream, context, createDialect, { ...DEFAULT_LIMITS, ...limits });
}

class ConnectionEndpoint implements Connection, ConnectionState, IntakeOwner {
  limits: Limits;
  readonly output: Output;
  readonly intake: Intake;
  linkCount = 0;
  waitingBytes = 0;
  isDraining = false;
  isClosed = false;
  #drainError: ErrorInfo | undefined;
  readonly #stream: Duplex;
  readonly #input: ConnectionInput;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #reader = new FrameReader();
  readonly #sessions = new Sessions(this);
  readonly transactionParts = new TransactionParts();
  readonly publishes = new PublishLedger(() => this.#nextSlice !== undefined && !this.isClosed);
  readonly #dialect: Dialect;
  readonly #handshake: Handshake;
  #timers: Timer[] = [];
  #isOpen = false;
  /** The dialect is deciding about the login or the `open`. */
  #isWaiting = false;
  #hasHeard = false;
  /** Only for a client that has asked for heartbeats, and so expects empty frames. */
  #promptAnswers: PromptAnswers | undefined;
  readonly #slice = new Slice();
  /** Set while frames that have been read wait for the slice. */
  #nextSlice: Promise<void> | undefined;

  constructor(
    stream: Duplex,
    { bodies, clock, log }: TransportContext,
    createDialect: (connection: Connection) => Dialect,
    limits: Limits,
  ) {
    this.limits = limits;
    this.#stream = stream;
    this.#clock = realTime(clock);
    this.#log = log;
    this.output = new Output(stream, (error) => this.close(error));
    this.#input = inputOf(stream);
    this.intake = new Intake(this.#input, bodies, this);
    const memory = holderOf(stream);
    memory.addBuffer(() => this.waitingBytes);
    memory.sayWhy = (reason) => this.#force(reason);
    this.#dialect = createDialect(this);
    this.#handshake = new Handshake(this.#dialect.sasl, this.output);
    const { handshakeMs } = this.limits;
    const description = `The connection was not opened within ${handshakeMs} ms`;
    this.#timers.push(peerTimeout(this.#clock, handshakeMs, () => this.#force(description)));
    eventsOf(stream).on('data', (chunk: Buffer) => this.#onData(chunk));
    eventsOf(stream).on('drain', () => {
      this.#input.set('unread-output', false);
      this.output.onDrain();
    });
    eventsOf(stream).on('end', () => this.#afterInput(() => this.#finish(undefined)));
    eventsOf(stream).on('error', () => this.destroy());
    eventsOf(stream).on('close', () => this.destroy());
    if (stream.destroyed) queueMicrotask(() => this.destroy());
  }

  setLimits(limits: Partial<Limits>): void {
    const { frameBytesMax, idleMs } = this.limits;
    this.limits = { ...this.limits, ...limits, ...(this.#isOpen && { frameBytesMax, idleMs }) };
  }

  close(error?: ErrorInfo): void {
    if (error !== undefined && error.condition !== CONDITIONS.connectionForced)
      this.#reportFailure('error', error);
    this.#finish(error, () => this.#writeClose(error));
  }

  drain(error?: ErrorInfo): void {
    this.#drainError ??= error;
    this.isDraining = true;
    if (!this.intake.hasUnsettled) this.onAllSettled();
  }

  destroy(): void {
    if (this.#stream.destroyed) for (const chunk of this.#input.takeUnread()) this.#onData(chunk);
    this.#stream.destroy();
    this.#afterInput(() => {
      this.#finish(undefined);
      this.#setTimers([]);
    });
  }

  /** A client may close its connection right behind its last frames. */
  #afterInput(last: () => void): void {
    if (this.#nextSlice === undefined) last();
    else void this.#nextSlice.then(() => this.#afterInput(last));
  }

  onAllSettled(): void {
    if (!this.isDraining) return;
    const close = (): void => {
      if (!this.intake.hasUnsettled)
        this.close(
          this.#drainError ?? {
            condition: CONDITIONS.connectionForced,
            description: 'The broker is stopping',
          },
        );
    };
    // The wait lets the dialect send the reply that belongs to the delivery, and apply the settlements that have arrived.
    setImmediate(() => this.#afterInput(close));
  }

  evict(): void {
    this.#force(OVER_BUDGET_TEXT);
  }

  offer(link: Link): void | Promise<void> {
    return this.#dialect.attach(link);
  }

  errorOf(thrown: unknown): ErrorInfo {
    const refusal = refusalOf(thrown);
    if (refusal !== undefined) return refusal;
    this.#log.error('Internal error while serving an AMQP 1.0 connection', { error: thrown });
    return { condition: CONDITIONS.internalError, description: "Internal error; see the broker's log" };
  }

  #onData(chunk: Buffer): void {
    if (this.isClosed) return;
    this.#hasHeard = true;
    this.#reader.push(chunk);
    if (this.#nextSlice !== undefined) this.#input.set('time-slice', true);
    this.#read();
  }

  /** A read is always worked off completely, in as many turns as it takes. Limits only keep the next one from happening. */
  #read(): void {
    try {
      while (!this.isClosed && !this.#isWaiting && this.#hasTime()) {
        const step = this.#handshake.isDone
          ? this.#readFrame()
          : this.#handshake.step(this.#reader, this.limits.frameBytesMax);
        if (step === false) break;
        if (step !== true) this.#waitFor(step);
      }
    } catch (error) {
      this.#closeFor(error);
    }
    if (this.#nextSlice !== undefined) return;
    this.#input.set('time-slice', false);
    this.intake.hold(this.#reader.partialBytes);
    this.#input.set('unread-output', this.output.hasBacklog);
  }

  #hasTime(): boolean {
    if (this.#nextSlice === undefined && !this.#slice.isSpent()) return true;
    this.#nextSlice ??= this.#slice.next().then(() => {
      this.#nextSlice = undefined;
      this.#read();
    });
    return false;
  }

  #waitFor(decision: Promise<void>): void {
    this.#isWaiting = true;
    this.#input.set('pending-requests', true);
    decision.then(
      () => {
        this.#isWaiting = false;
        this.#input.set('pending-requests', false);
        this.#read();
      },
      (error: unknown) => this.#closeFor(error),
    );
  }

  /** False: the frame has not arrived. */
  #readFrame(): boolean | Promise<void> {
    const frame = this.#reader.frame(this.limits.frameBytesMax);
    if (frame === undefined) return false;
    const { type, channel, body } = frame;
    if (type !== FRAME_TYPES.amqp) throw framingError(`A frame has the type ${type} instead of 0`);
    if (body.length === 0) return true;
    this.#promptAnswers?.onInput();
    const fields = new FieldReader(body);
    const code = readDescriptor(fields);
    if (this.#isOpen === (code === CODES.open))
      throw new AmqpError(CONDITIONS.illegalState, 'The first frame, and no other, must be an open');
    if (code === CODES.open) return this.#open(readOpen(readPerformative(body)));
    if (code !== CODES.close) this.#sessions.onFrame(channel, code, fields);
    else this.#finish(readPerformative(body).get(0, readError), () => this.#writeClose(undefined));
    return true;
  }

  async #open(open: Open): Promise<void> {
    if (open.frameBytesMax < FRAME_BYTES_MIN)
      throw new AmqpError(CONDITIONS.invalidField, `max-frame-size must be at least ${FRAME_BYTES_MIN}`);
    if (open.idleMs > 0 && open.idleMs < CLIENT_IDLE_MS_MIN)
      throw new AmqpError(CONDITIONS.invalidField, `idle-time-out must be at least ${CLIENT_IDLE_MS_MIN} ms`);
    this.output.frameBytesMax = Math.min(open.frameBytesMax, this.limits.frameBytesMax);
    const answer = await this.#dialect.open(open);
    if (this.isClosed) return;
    this.#sessions.channelMax = open.channelMax;
    this.#setTimers(this.#heartbeatTimers(open.idleMs));
    this.#writeOpen(answer);
  }

  #heartbeatTimers(clientIdleMs: number): Timer[] {
    const timers: Timer[] = [];
    if (clientIdleMs > 0) {
      this.#promptAnswers = new PromptAnswers(this.#clock, this.output);
      timers.push(sendHeartbeats(this.#clock, clientIdleMs, this.output), this.#promptAnswers);
    }
    const silenceMs = 2 * this.limits.idleMs;
    if (silenceMs === 0) return timers;
    const takeActivity = (): boolean => {
      const isActive = this.#hasHeard || this.intake.isPaused;
      this.#hasHeard = false;
      return isActive;
    };
    const expire = (): void => {
      const description = `The client has sent nothing for ${silenceMs} ms`;
      this.#reportFailure('silence', { condition: CONDITIONS.connectionForced, description });
      this.#force(description);
    };
    return [...timers, watchSilence(this.#clock, silenceMs, takeActivity, expire)];
  }

  #writeOpen(answer: OpenAnswer): void {
    this.output.frame(0, openValue(answer, this.limits));
    this.#isOpen = true;
  }

  /** Before the AMQP header there is no frame for an error. After it, a `close` must follow an `open`. */
  #writeClose(error: ErrorInfo | undefined): void {
    if (!this.#handshake.isDone) return;
    if (!this.#isOpen) this.#writeOpen({ containerId: '' });
    this.output.frame(0, endingValue(CODES.close, this.output.fitted(error)));
  }

  /** For a cause that passes. rhea, and with it the JavaScript SDK of Service Bus, connects again only after this condition. */
  #force(description: string): void {
    this.close({ condition: CONDITIONS.connectionForced, description });
  }

  /** A peer that has not finished the handshake may be a probe in another protocol. */
  #reportFailure(cause: 'error' | 'silence', { condition, description }: ErrorInfo): void {
    if (this.isClosed || this.isDraining || !this.#handshake.isDone) return;
    reportConnectionFailure(holderOf(this.#stream), { cause, reason: description ?? condition });
  }

  #closeFor(thrown: unknown): void {
    const error = this.errorOf(thrown);
    if (error.condition === CONDITIONS.internalError) this.#force(error.description ?? '');
    else this.close(error);
  }

  #finish(error: ErrorInfo | undefined, writeLast?: () => void): void {
    if (this.isClosed) return;
    this.isClosed = true;
    if (error !== undefined) {
      const { condition, description } = error;
      this.#log.debug('An AMQP 1.0 connection was closed with an error', { condition, description });
    }
    this.#logFailure(() => writeLast?.());
    this.output.end();
    this.intake.stop();
    this.#setTimers([this.#clock.after(LINGER_MS, () => this.#stream.destroy())]);
    this.#sessions.endAll(error);
    this.#logFailure(() => this.#dialect.closed(error));
  }

  #logFailure(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.errorOf(error);
    }
  }

  #setTimers(timers: Timer[]): void {
    for (const timer of this.#timers) timer.cancel();
    this.#timers = timers;
  }
}
