import type { LeasedBatches } from '../../batch-types.ts';
import type { Numbered } from '../../call-types.ts';
import { BrokerError } from '../../errors.ts';
import { notLeader } from '../../ports/leadership.ts';
import type {
  WindowDescription,
  WindowLeaseRequest,
  WindowRefusal,
  WindowSetRequest,
  WindowSettleRequest,
} from '../../window-types.ts';
import { isBatchLog, type BatchLog, type EventLog } from '../event-log.ts';
import type { DeadLetterParts } from './dead-letters.ts';
import { checkSettlements } from './endings.ts';
import { ServedWindow, writeWindow, type WindowParts } from './served-window.ts';
import { awaitsDeadLetter, countOffsets, type Window } from './window.ts';

/** The windows of all logs of one partition. */
const WINDOWS_MAX = 50_000;

/** The operations on the windows of one partition. `BatchLogs` describes them. */
export class WindowService {
  readonly deadLetterCounts = new Map<string, number>();
  readonly #parts: WindowParts;
  readonly #served = new Map<Window | undefined, ServedWindow>();

  constructor(parts: Omit<DeadLetterParts, 'deadLetterCounts'>) {
    this.#parts = { ...parts, memory: { bytes: 0 }, deadLetterCounts: this.deadLetterCounts };
  }

  get memoryBytes(): number {
    return this.#parts.memory.bytes;
  }

  /** Call it after recovery. */
  resume(log: EventLog, keepsLeases: boolean): void {
    if (!isBatchLog(log)) return;
    for (const name of log.batches.windows?.keys() ?? []) this.#serve(log, name)?.resume(keepsLeases);
  }

  /** True also for a missing window, so that a wait for it ends. */
  canLease(log: BatchLog, name: string): boolean {
    return this.#find(log, name)?.canLease ?? true;
  }

  async lease(log: BatchLog, request: WindowLeaseRequest): Promise<LeasedBatches | undefined> {
    this.#parts.admission.checkChange(false);
    const window = this.#find(log, request.window);
    const leased = await window?.lease(request);
    if (request.node === undefined || leased === undefined || leased.ranges.length === 0) return leased;
    // Answer only when the lease is stored, because the next leader knows a lease only from the journal.
    window?.unanswered.add(request);
    await this.#stored({}).finally(() => window?.unanswered.delete(request));
    return leased;
  }

  async settle(log: BatchLog, request: WindowSettleRequest): Promise<WindowRefusal | undefined> {
    const window = this.#find(log, request.window);
    if (window === undefined) return 'no-window';
    const endings = checkSettlements(window.state, request, window.rules);
    if (typeof endings === 'string') return endings;
    if (endings.length === 0 && 'fetches' in request.settlements) return undefined;
    window.endLeases(endings);
    await this.#stored(request);
    if (endings.some(({ kind }) => kind !== 'accept')) await window.deadLettering;
    return undefined;
  }

  async set(log: BatchLog, request: WindowSetRequest): Promise<void> {
    const { window: name, start, ifMissing = false } = request;
    if (start !== null && !(Number.isSafeInteger(start) && start >= 0))
      throw new BrokerError('invalid-argument', `${start} is not an offset`);
    if (!ifMissing) this.#find(log, name)?.beginDeadLetters();
    if (!ifMissing) await this.#find(log, name)?.deadLettering;
    if (!this.#parts.core.leadership.held) throw notLeader();
    if (log.deleted) throw new BrokerError('not-found', `Log '${log.name}' was deleted`);
    const old = this.#find(log, name);
    const isNew = old === undefined && start !== null;
    this.#parts.admission.checkChange(isNew && 'entries');
    if (isNew && this.#served.size >= WINDOWS_MAX)
      throw new BrokerError(
        'limit',
        `Cannot share log '${log.name}': the limit is ${WINDOWS_MAX} pairs of a group and a log. Delete unused groups`,
      );
    if (!ifMissing && old?.state.runs.some(awaitsDeadLetter) === true)
      throw new BrokerError(
        'unavailable',
        `Dead letters of log '${log.name}' have yet to be stored. Try again`,
      );
    if (isNew || (old !== undefined && !ifMissing)) this.#replace(log, name, start);
    await this.#stored(request);
  }

  describe(log: BatchLog, name: string, withRuns: boolean): WindowDescription | undefined {
    const window = this.#find(log, name);
    if (window === undefined) return undefined;
    const { origin, start, changedAt, runs } = window.state;
    const first = Math.max(start, log.batches.start);
    const finished = countOffsets(
      window.state.within(first, Infinity).filter(({ state }) => state === 'done'),
    );
    const lag = Math.max(log.batches.end - first - finished, 0);
    const heldDeleted = countOffsets(
      window.state.within(0, first).filter((run) => run.lease !== undefined || awaitsDeadLetter(run)),
    );
    return {
      origin,
      start,
      lag,
      finished,
      heldDeleted,
      changedAt,
      canLease: window.canLease,
      runs: withRuns ? runs : [],
    };
  }

  /** For the test API's reset: every window begins again at the end of its log. */
  empty(): void {
    for (const { log, name } of [...this.#served.values()]) this.#replace(log, name, log.batches.end);
  }

  /** The log is being deleted. */
  forget({ name, batches }: EventLog): void {
    this.#parts.core.queues.directory.deletedQueueEvents.deadLettered += this.deadLetterCounts.get(name) ?? 0;
    this.deadLetterCounts.delete(name);
    for (const state of batches?.windows?.values() ?? []) this.#close(state);
  }

  #find(log: BatchLog, name: string): ServedWindow | undefined {
    return this.#served.get(log.batches.windows?.get(name));
  }

  #serve(log: BatchLog, name: string): ServedWindow | undefined {
    const state = log.batches.windows?.get(name);
    // Start the counter at 0, because an alert on its increase would otherwise miss the first dead letter.
    this.deadLetterCounts.getOrInsert(log.name, 0);
    if (state !== undefined) this.#served.set(state, new ServedWindow(this.#parts, log, name, state));
    return this.#served.get(state);
  }

  #close(state: Window | undefined): void {
    this.#served.get(state)?.close();
    this.#served.delete(state);
  }

  #replace(log: BatchLog, name: string, start: number | null): void {
    const { clock, pipeline } = this.#parts.core;
    const change = start === null ? null : { origin: start, start, at: clock.now(), runs: [] };
    this.#close(log.batches.windows?.get(name));
    writeWindow(pipeline.deferred(0), log, name, change);
    log.batches.changeWindow(name, change);
    this.#serve(log, name);
    log.batches.wake();
  }

  /** Adds the success of a numbered call to the entry of its records, and waits until that is durable. */
  #stored({ call }: Numbered): Promise<void> {
    const { calls, pipeline } = this.#parts.core;
    if (call !== undefined) calls.record(pipeline.deferred(0), call, undefined);
    return new Promise((commit, lose) => pipeline.whenDurable({ position: -1, commit, lose }));
  }
}
