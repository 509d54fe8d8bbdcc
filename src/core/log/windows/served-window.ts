import { afterJump } from '../../../base/clock.ts';
import type { LeasedBatches } from '../../batch-types.ts';
import { BrokerError } from '../../errors.ts';
import type { WindowHooks } from '../../message.ts';
import { notLeader } from '../../ports/leadership.ts';
import type { EntryWriter } from '../../records/entry-writer.ts';
import { RecordType } from '../../records/records.ts';
import type {
  GiveUpCause,
  WindowEvent,
  WindowLease,
  WindowLeaseRequest,
  WindowRules,
  WindowRun,
} from '../../window-types.ts';
import { readPage } from '../batches/batch-reads.ts';
import type { BatchLog } from '../event-log.ts';
import { storeDeadLetters, type DeadLetterParts, type DeadLetterSource } from './dead-letters.ts';
import { eventKindOf, giveUpCauseOf, runAfter, uncounted, type Ending } from './endings.ts';
import { reachOf, select } from './selection.ts';
import { awaitsDeadLetter, cutRuns, doneRun, type Window, type WindowChange } from './window.ts';
import type { PlainCause } from '../../lease-ends.ts';

/** How often a window repeats work that has failed, and checks that its holders' nodes are still in the cluster. */
const POLL_MS = 500;
/** Estimated memory. */
const WINDOW_BYTES = 768;
const RUN_BYTES = 192;

const NOTHING_LEASED: LeasedBatches = { ranges: [], batches: [] };

export interface WindowParts extends DeadLetterParts {
  readonly memory: { bytes: number };
}

export function writeWindow(w: EntryWriter, log: BatchLog, name: string, change: WindowChange | null): void {
  w.u8(RecordType.window);
  w.u32(log.id);
  w.text(name);
  w.text(JSON.stringify(change));
}

/**
 * Marks the lease of a last delivery as unconfirmed. A lease without a fetch is not marked, because a confirmation
 * names the fetch.
 */
function awaitingConfirmation(run: WindowRun, { deliveryLimit }: WindowRules): WindowRun {
  if (run.lease?.fetch === undefined || run.deliveries < deliveryLimit) return run;
  return { ...run, lease: { ...run.lease, isUnconfirmed: true } };
}

/** A window on its leader. As in a queue, leases and settlements take effect at once, and their records follow in the deferred batch. */
export class ServedWindow implements DeadLetterSource {
  readonly log: BatchLog;
  readonly name: string;
  readonly state: Window;
  isClosed = false;
  /** The current attempt to store its dead letters. It never rejects. */
  deadLettering: Promise<void> | undefined;
  /** The requests whose leases have yet to be stored, and so cannot have been answered. */
  readonly unanswered = new Set<WindowLeaseRequest>();
  readonly #parts: WindowParts;
  #lastLease: Promise<unknown> = Promise.resolve();
  #timer: { readonly handle: number; readonly at: number } | undefined;
  #bytes = 0;
  /** In a cluster: every call that reached a node before this time has been answered, so the leases that were due by then may end. */
  #answeredUpTo = -Infinity;
  #awaitsCalls = false;

  constructor(parts: WindowParts, log: BatchLog, name: string, state: Window) {
    this.#parts = parts;
    this.log = log;
    this.name = name;
    this.state = state;
    this.#account();
  }

  get #loadedHooks(): WindowHooks | undefined {
    return this.#parts.core.translators.get(this.log.settings.batchFormat ?? '')?.windows;
  }

  get hooks(): WindowHooks {
    const hooks = this.#loadedHooks;
    if (hooks !== undefined) return hooks;
    throw new BrokerError('unavailable', `Cannot share log '${this.log.name}': its connector is not running`);
  }

  get rules(): WindowRules {
    return this.hooks.rulesOf(this.name);
  }

  get canLease(): boolean {
    const { batches } = this.log;
    const { next, start, end } = this.state;
    if (next >= batches.end || this.#loadedHooks === undefined) return false;
    const { committedOnly, sizeMax } = this.rules;
    if (committedOnly && next >= batches.stable) return false;
    return next < end || end - start < sizeMax;
  }

  /**
   * Takes over the stored leases. A lease that is kept gets its full duration again, because its holder could not reach a
   * leader meanwhile.
   */
  resume(keepsLeases: boolean): void {
    const now = this.#parts.core.clock.now();
    const runs = this.state.runs.flatMap((run): WindowRun | [] => {
      const { lease } = run;
      if (lease === undefined) return [];
      if (!keepsLeases || lease.node === undefined) return uncounted(run);
      return { ...run, lease: { ...lease, endsAt: now + lease.durationMs, isInherited: true } };
    });
    this.change(runs);
    this.#schedule();
  }

  /** Runs one lease request at a time, because concurrent requests would read the same batches. */
  lease(request: WindowLeaseRequest): Promise<LeasedBatches> {
    const leased = this.#lastLease.then(() => this.#lease(request));
    const forget = (): void => undefined;
    this.#lastLease = leased.then(forget, forget);
    return leased;
  }

  async #lease(request: WindowLeaseRequest): Promise<LeasedBatches> {
    const { core } = this.#parts;
    const { state, log, rules } = this;
    const { channel, holder, node, fetch, connection, maxBytes, atLeastOne } = request;
    if (!this.#isServing()) return NOTHING_LEASED;
    this.#passDeleted();
    if (!this.canLease) return NOTHING_LEASED;
    const demand = { ...request, rules };
    const from = state.next;
    const page = await readPage(this.#parts, log, {
      channel,
      offset: from,
      before: reachOf(state, demand),
      maxBytes,
      atLeastOne,
      committedOnly: rules.committedOnly,
    });
    if (!this.#isServing()) return NOTHING_LEASED;
    const lease = {
      holder,
      node,
      fetch,
      durationMs: rules.leaseMs,
      endsAt: afterJump(core.clock) + rules.leaseMs,
    };
    const runs = select(state, { from, page }, demand, lease).map((run) => awaitingConfirmation(run, rules));
    const leased = runs.filter((run) => run.lease !== undefined);
    this.change(runs);
    if (leased.length === 0) return NOTHING_LEASED;
    const ranges = leased.map(({ first, end, deliveries }) => ({ first, end, deliveries }));
    core.calls.record(core.pipeline.deferred(0), request.call, { ranges });
    this.report(() => ranges.map((range) => ({ ...range, kind: 'deliver', holder, connection })));
    const batches = page.batches.filter(
      ({ offset, count }) => cutRuns(leased, offset, offset + count).length > 0,
    );
    // Return at least one batch, because a consumer notices that leased offsets have no records only while it reads a batch.
    return { ranges, batches: batches.length > 0 ? batches : page.batches.slice(0, 1) };
  }

  #isServing(): boolean {
    if (!this.#parts.core.leadership.held) throw notLeader();
    return !this.isClosed;
  }

  /** Finishes the records that the log has deleted, once the next one to deliver is among them. */
  #passDeleted(): void {
    const { state } = this;
    const { start } = this.log.batches;
    if (state.next >= start || !this.canLease) return;
    const known = state.within(0, start).filter((run) => !awaitsDeadLetter(run));
    this.change([...known, ...(state.end < start ? [{ first: state.end, end: start }] : [])].map(doneRun));
  }

  endLeases(endings: readonly Ending[]): void {
    const { clock, events } = this.#parts.core;
    const { rules } = this;
    const dropCauseOf = (ending: Ending): GiveUpCause | undefined =>
      rules.hasDeadLetters ? undefined : giveUpCauseOf(ending, rules);
    for (const ending of endings) {
      const cause = dropCauseOf(ending);
      if (cause !== undefined)
        events.countDropsIn(events.placeOf(this.log, 'log'), cause, ending.run.end - ending.run.first);
    }
    this.report(() =>
      endings.flatMap((ending): WindowEvent | [] => {
        const kind = eventKindOf(ending, rules);
        if (kind === undefined) return [];
        const { first, end, deliveries, lease } = ending.run;
        return { first, end, deliveries, kind, holder: lease?.holder, cause: dropCauseOf(ending) };
      }),
    );
    const now = afterJump(clock);
    this.change(endings.map((ending) => runAfter(ending, rules, now)));
    this.beginDeadLetters();
  }

  report(events: () => readonly WindowEvent[]): void {
    if (this.#parts.core.events.isObserved) this.hooks.report(this.log.name, this.name, events());
  }

  change(runs: readonly WindowRun[]): void {
    if (runs.length === 0) return;
    this.write(this.#parts.core.pipeline.deferred(0), runs);
    this.apply(runs);
  }

  write(w: EntryWriter, runs: readonly WindowRun[]): void {
    if (!this.isClosed) writeWindow(w, this.log, this.name, this.#changeOf(runs));
  }

  apply(runs: readonly WindowRun[]): void {
    if (this.isClosed) return;
    this.state.apply(this.#changeOf(runs));
    this.#account();
    this.#schedule();
    this.log.batches.wake();
  }

  #changeOf(runs: readonly WindowRun[]): WindowChange {
    return { start: this.state.start, at: this.#parts.core.clock.now(), runs };
  }

  /** After a failure, the records stay in the window and the timer tries again. */
  beginDeadLetters(): void {
    const { clock, log } = this.#parts.core;
    if (this.deadLettering !== undefined || !this.state.runs.some(awaitsDeadLetter)) return;
    this.deadLettering = storeDeadLetters(this.#parts, this)
      .catch((error: unknown) => {
        if (BrokerError.from(error).kind === 'internal')
          log.error('Internal error while storing dead letters', { log: this.log.name, error });
      })
      .finally(() => (this.deadLettering = undefined));
    clock.track?.(this.deadLettering);
  }

  #schedule(isPaused = false): void {
    const { clock, timeouts, scheduler } = this.#parts.core;
    const soon = afterJump(clock) + POLL_MS;
    let at = isPaused ? soon : Infinity;
    for (const run of isPaused ? [] : this.state.runs) {
      const needsPoll = run.lease?.node !== undefined || awaitsDeadLetter(run);
      const endsAt = this.#awaitsCalls ? undefined : run.lease?.endsAt;
      at = Math.min(at, endsAt ?? at, needsPoll ? soon : at);
    }
    if (at >= (this.#timer?.at ?? Infinity)) return;
    this.#cancelTimer();
    this.#timer = { at, handle: timeouts.set(at, () => this.#expire()) };
    scheduler.poke();
  }

  #expire(): void {
    const { core, admission } = this.#parts;
    const now = core.clock.now();
    const isPaused = !core.leadership.held || admission.draining || this.#loadedHooks === undefined;
    const dueBy = core.arrivedCallsAnswered === undefined ? now : Math.min(now, this.#answeredUpTo);
    const endings = this.state.runs.flatMap((run): Ending | [] => {
      const cause = run.lease && this.#causeOfEnd(run.lease, dueBy);
      return cause === undefined ? [] : { run, kind: { cause } };
    });
    this.#timer = undefined;
    if (
      this.state.runs.some(({ lease }) => lease !== undefined && lease.endsAt > dueBy && lease.endsAt <= now)
    )
      this.#awaitCalls(now);
    if (!isPaused) this.endLeases(endings);
    this.#schedule(isPaused);
  }

  #awaitCalls(now: number): void {
    const { clock, timeouts, scheduler, arrivedCallsAnswered } = this.#parts.core;
    if (this.#awaitsCalls) return;
    this.#awaitsCalls = true;
    void arrivedCallsAnswered?.().then(() => {
      this.#awaitsCalls = false;
      this.#answeredUpTo = now;
      if (this.isClosed) return;
      this.#cancelTimer();
      this.#timer = { at: clock.now(), handle: timeouts.set(clock.now(), () => this.#expire()) };
      scheduler.runDue();
    });
  }

  /** Undefined for a lease that goes on. */
  #causeOfEnd(
    { holder, node, fetch, endsAt, isInherited, isUnconfirmed }: WindowLease,
    dueBy: number,
  ): PlainCause | undefined {
    if (node !== undefined && this.#parts.core.peerPartitions?.hasNode?.(node) === false)
      return 'interrupted';
    if (endsAt > dueBy) return undefined;
    if (isInherited === true) return 'interrupted';
    for (const one of this.unanswered)
      if (one.holder === holder && one.node === node && one.fetch === fetch) return 'unsent';
    return isUnconfirmed === true ? 'unconfirmed' : 'expired';
  }

  #cancelTimer(): void {
    if (this.#timer !== undefined) this.#parts.core.timeouts.cancel(this.#timer.handle);
    this.#timer = undefined;
  }

  #account(): void {
    const bytes = this.isClosed ? 0 : WINDOW_BYTES + this.name.length + this.state.runs.length * RUN_BYTES;
    this.#parts.memory.bytes += bytes - this.#bytes;
    this.#bytes = bytes;
  }

  /** The window has been removed or replaced. */
  close(): void {
    this.isClosed = true;
    this.#cancelTimer();
    this.#account();
  }
}
