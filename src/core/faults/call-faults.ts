import type { ChannelName } from '../channel-name.ts';
import type { AcquiredLock, AcquireRequest, GroupLocks } from '../lock-types.ts';
import type { LogEvent } from '../log-types.ts';
import { FAILURE_KINDS, InjectedFault, type CallFaultKind, type FaultOperation } from '../ports/faults.ts';
import type { Delivery, LeaseToken, ReceiveRequest, SettleRequest } from '../queue-types.ts';
import type { FaultReports, FaultSubject } from './fault-reports.ts';
import type { FaultRule, FaultRules } from './fault-rules.ts';
import type { FaultScope } from './fault-scope.ts';
import type { Clock } from '../../base/clock.ts';
import type { Consumers, Listener } from './consumers.ts';
import { requeue } from '../lease-ends.ts';

/** A client's call, as faults see it. */
export interface FaultCall {
  readonly operation: FaultOperation;
  /** A fault applies to the whole call if it covers any of these. */
  readonly subjects: readonly FaultSubject[];
  /**
   * The protocol has no "try again" answer to this call, so `error` and `lose-response` faults apply only if they name the
   * operation.
   */
  readonly isUnanswered?: boolean | undefined;
  /** One entry of a batch. It gets the `partial` faults, and no others. */
  readonly isEntry?: boolean;
}

interface Receiver {
  receive(request: ReceiveRequest): Promise<readonly Delivery[]>;
  settle(request: SettleRequest): Promise<unknown>;
}

interface Parts {
  readonly clock: Clock;
  readonly consumers: Consumers;
  readonly rules: FaultRules;
  readonly scope: FaultScope;
  readonly reports: FaultReports;
  readonly subjectOf: (token: LeaseToken) => FaultSubject;
}

const BEFORE_THE_WORK: readonly CallFaultKind[] = ['error', 'disconnect'];

const EFFECTS: Readonly<Record<CallFaultKind, (operation: FaultOperation) => string>> = {
  error: (operation) => `the ${operation} was refused`,
  'lose-response': (operation) => `the ${operation} took effect, but its response was dropped`,
  disconnect: (operation) => `the client was disconnected during the ${operation}`,
};

/** Applies the faults on calls. All but `slow` make the call fail with `InjectedFault`. */
export class CallFaults {
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** The oldest fault that applies to the call. The caller has to carry it out and `report` it. */
  choose(call: FaultCall, kinds: readonly CallFaultKind[] = FAILURE_KINDS): InjectedFault | undefined {
    for (const rule of this.#parts.rules.all) {
      const fault = this.#offer(rule, call, kinds);
      if (fault !== undefined) return fault;
    }
    return undefined;
  }

  report(fault: InjectedFault, subjects: readonly FaultSubject[]): InjectedFault {
    for (const subject of subjects) this.#parts.reports.report(subject, fault.message);
    if (fault.faultKind !== 'error') this.#parts.consumers.noteClosing();
    return fault;
  }

  /** The `partial` fault that fails one entry of a batch. It has been reported. */
  failEntry(operation: FaultOperation, entry: FaultSubject | LeaseToken): InjectedFault | undefined {
    if (this.#parts.rules.all.length === 0) return undefined;
    const subjects = ['resource' in entry ? entry : this.#parts.subjectOf(entry)];
    const fault = this.choose({ operation, subjects, isEntry: true });
    return fault && this.report(fault, subjects);
  }

  /** If a `slow` fault applies to the call, it is reported, and the caller must not answer before the result resolves. */
  slow(call: FaultCall): Promise<void> | undefined {
    if (call.isUnanswered === true) return undefined;
    const { rules, reports, clock } = this.#parts;
    const rule = rules.all.find((one) => one.input.kind === 'slow' && this.#applies(one, call));
    if (rule === undefined) return undefined;
    const reason = rule.describe(`the ${call.operation} is answered ${rule.input.delayMs ?? 0} ms late`);
    for (const subject of call.subjects) reports.report(subject, reason);
    return rule.hold(clock);
  }

  /** Runs the work of a call, unless a fault prevents it. `stored` names the messages if only the result has their ids. */
  async run<T>(
    call: FaultCall,
    work: () => Promise<T>,
    stored?: (result: T) => readonly FaultSubject[],
  ): Promise<T> {
    const fault = this.choose(call);
    if (fault === undefined) {
      const held = this.slow(call);
      return held === undefined ? work() : work().finally(() => held);
    }
    if (fault.faultKind !== 'lose-response') throw this.report(fault, call.subjects);
    const result = await work();
    throw this.report(fault, stored?.(result) ?? call.subjects);
  }

  /** Like `run`, for work that is done when it returns. */
  runSync(call: FaultCall, work: () => unknown): void {
    const fault = this.choose(call);
    if (fault === undefined || fault.faultKind === 'lose-response') work();
    if (fault !== undefined) throw this.report(fault, call.subjects);
  }

  acknowledge<T>(
    tokens: readonly LeaseToken[],
    work: () => Promise<T>,
    { isUnanswered = false } = {},
  ): Promise<T> {
    if (this.#parts.rules.all.length === 0) return work();
    return this.run({ operation: 'ack', subjects: tokens.map(this.#parts.subjectOf), isUnanswered }, work);
  }

  async receive(broker: Receiver, request: ReceiveRequest): Promise<readonly Delivery[]> {
    const { channel: resource, dispatchMode } = request;
    const call = { operation: 'receive', subjects: [{ resource }] } as const;
    const held = this.#beginReceive(call);
    if (held !== undefined) await held;
    if (held !== undefined && request.signal?.aborted === true) return [];
    const poll = (signal: AbortSignal): Promise<readonly Delivery[]> =>
      broker.receive({ ...request, signal });
    const deliveries = await (request.waitMs > 0
      ? this.#longPoll(request, poll, ({ length }) => length === 0)
      : broker.receive(request));
    // Do not lose a response whose messages were removed on delivery, because the messages would be lost with it.
    if (deliveries.length === 0 || dispatchMode.kind === 'auto') return deliveries;
    const lost = this.choose(call, ['lose-response']);
    if (lost === undefined) return deliveries;
    lost.deliveries = deliveries;
    this.report(lost, deliveries.map(this.#parts.subjectOf));
    // Requeue the deliveries that have no deadline of their own. Such a lease ends with its connection or its lock, but the
    // connector never learns of these deliveries.
    if (dispatchMode.leaseMs === 0 || request.lock !== undefined)
      await broker.settle({
        tokens: deliveries,
        settlement: requeue('unsent'),
      });
    throw lost;
  }

  /** Taking a lock counts as a receive. A lock whose response is lost stays until it expires. */
  async acquire(locks: GroupLocks, request: AcquireRequest): Promise<AcquiredLock | undefined> {
    const call = { operation: 'receive', subjects: [{ resource: request.channel }] } as const;
    const held = this.#beginReceive(call);
    if (held !== undefined) await held;
    const poll = (signal: AbortSignal): Promise<AcquiredLock | undefined> =>
      locks.acquire({ ...request, signal });
    const lock = await this.#longPoll(request, poll, (answer) => answer === undefined);
    const lost = lock && this.choose(call, ['lose-response']);
    if (lost !== undefined) throw this.report(lost, call.subjects);
    return lock;
  }

  async readLog(log: ChannelName, read: () => Promise<readonly LogEvent[]>): Promise<readonly LogEvent[]> {
    const subject = { resource: log, resourceKind: 'log' } as const;
    const call = { operation: 'receive', subjects: [subject] } as const;
    const held = this.#beginReceive(call);
    if (held !== undefined) await held;
    const events = await read();
    const lost = events.length === 0 ? undefined : this.choose(call, ['lose-response']);
    if (lost === undefined) return events;
    throw this.report(
      lost,
      events.map(({ message }) => ({ ...subject, messageId: message.id })),
    );
  }

  /**
   * Registers a consumer or stream that is starting, or throws if a fault applies to it now. A `disconnect` fault that is added
   * later calls `end`. Returns the function that unregisters it.
   */
  listen(subject: FaultSubject, end: (fault: InjectedFault) => void): () => void {
    const fault = this.choose(
      { operation: 'receive', subjects: [subject], isUnanswered: true },
      BEFORE_THE_WORK,
    );
    if (fault !== undefined) throw this.report(fault, [subject]);
    return this.register({ subject, end });
  }

  /** Offers a new fault to the clients that are waiting for messages. */
  disconnectListeners(rule: FaultRule): void {
    for (const listener of [...this.#parts.consumers.listeners]) {
      const subjects = [listener.subject];
      // Ending one consumer may have ended others on its connection.
      if (!this.#parts.consumers.listeners.has(listener)) continue;
      const fault = this.#offer(rule, { operation: 'receive', subjects }, ['disconnect']);
      if (fault === undefined) continue;
      this.report(fault, subjects);
      this.#parts.consumers.remove(listener);
      listener.end(fault);
    }
  }

  async #longPoll<T>(
    request: Pick<ReceiveRequest, 'channel' | 'signal'>,
    wait: (signal: AbortSignal) => Promise<T>,
    isEmpty: (answer: T) => boolean,
  ): Promise<T> {
    const poll = new AbortController();
    const abort = (): void => poll.abort();
    if (request.signal?.aborted === true) abort();
    request.signal?.addEventListener('abort', abort);
    const unregister = this.register({
      subject: { resource: request.channel },
      end: (fault) => poll.abort(fault),
    });
    try {
      const answer = await wait(poll.signal);
      if (isEmpty(answer) && poll.signal.reason instanceof InjectedFault) throw poll.signal.reason;
      return answer;
    } finally {
      unregister();
      request.signal?.removeEventListener('abort', abort);
    }
  }

  /** Like `listen`, for a client whose call has already been offered to the faults. */
  register(listener: Listener): () => void {
    this.#parts.consumers.add(listener);
    return () => this.#parts.consumers.remove(listener);
  }

  /**
   * Notes the poll, and applies the faults that act before a receive. A slow receive waits before it takes messages, so that
   * a client which gives up loses no message.
   */
  #beginReceive(call: FaultCall): Promise<void> | undefined {
    for (const { resource } of call.subjects) this.#parts.consumers.notePoll(resource);
    const refusal = this.choose(call, BEFORE_THE_WORK);
    if (refusal !== undefined) throw this.report(refusal, call.subjects);
    return this.slow(call);
  }

  #offer(rule: FaultRule, call: FaultCall, kinds: readonly CallFaultKind[]): InjectedFault | undefined {
    const kind = kinds.find((one) => one === rule.input.kind);
    if (kind === undefined || !this.#applies(rule, call)) return undefined;
    return new InjectedFault(kind, rule.describe(EFFECTS[kind](call.operation)), rule.input);
  }

  #applies(rule: FaultRule, call: FaultCall): boolean {
    const { kind, operation, partial = false } = rule.input;
    const isWanted =
      operation === undefined
        ? call.isUnanswered !== true || kind === 'disconnect'
        : operation === call.operation;
    if (!isWanted || rule.isSpent || partial !== (call.isEntry ?? false)) return false;
    const channels = new Set<ChannelName>(call.subjects.map(({ resource }) => resource));
    return [...channels].some((channel) => this.#parts.scope.covers(rule, channel)) && rule.offer();
  }
}
