import { afterJump, realTime, type Timer } from '../../../../base/clock.ts';
import { inSlices } from '../../../../base/slices.ts';
import { nextTurn } from '../../../../base/turn.ts';
import { BrokerError } from '../../../../core/errors.ts';
import { PausedRunAsUsers } from '../../../kit/delivery/run-as-user.ts';
import { firingTimeOf, lastTimeUpTo, type Timetable } from '../../event-model/timing/timetable.ts';
import { Agenda, idOf, type Item, type Occurrence, type Source } from './agenda.ts';
import { Jumps } from './jumps.ts';
import { SCHEDULER_POINTS } from '../../event-model/scheduler/strict-points.ts';
import type { ChannelName } from '../../../../core/channel-name.ts';
import type { PartitionStore } from '../../../../core/ports/partition-state.ts';
import { Progress } from './progress.ts';
import type { AwsContext } from '../../shared/context.ts';

/** The occurrences that are handed over, and the entries that are stored or removed, before the engine yields to other work. */
const BATCH_MAX = 500;
const RETRY_MS = 5_000;
/** Timers do not count the time in which a machine sleeps, so a long wait is checked against the clock this often. */
const RECHECK_MS = 60_000;

/** A paused entry stays in the agenda, so that it does not count as finished. A change of rights or of the entry wakes it sooner. */
const PAUSED_MS = 60 * 60_000;

interface Taken extends Occurrence {
  readonly item: Item;
  /** The item's `doneUntil` before this occurrence. */
  readonly before: number;
}

export interface FiringCounters {
  fired: number;
  late: number;
  errors: number;
}

/** The schedules and rules that one engine fires, and where it stores their progress. */
interface Share {
  /** Where it stores progress. Undefined: in the registry. */
  readonly store?: PartitionStore | undefined;
  readonly includes: (queue: ChannelName) => boolean;
  readonly counters: FiringCounters;
}

/**
 * Fires the schedules and scheduled rules of one partition. One timer waits for the earliest, so idle schedules cost no work.
 *
 * An occurrence is handed over first, and then its progress is stored. A node that takes over in between hands it over again, which
 * the delivery queue recognizes as a repeat.
 */
export class Engine {
  readonly counters: Share['counters'];
  readonly #includes: Share['includes'];
  readonly #progress: Progress;
  readonly #services: Pick<AwsContext, 'broker' | 'clients' | 'clock' | 'log' | 'strict'>;
  readonly #sources: readonly Source[];
  readonly #agenda = new Agenda();
  readonly #jumps: Jumps;
  readonly #paused: PausedRunAsUsers;
  /** The entries whose progress must be stored or removed, or that must be deleted, by id. */
  readonly #unsaved = new Map<string, readonly [Source, string]>();
  readonly #unwatch: (() => void)[] = [];
  #state: 'waiting' | 'running' | 'paused' | 'stopped' = 'waiting';
  #working: Promise<void> | undefined;
  #timers: readonly Timer[] = [];
  #mustScan = false;
  #wakeAt = Infinity;
  #saveAt = -Infinity;

  constructor(
    services: Pick<AwsContext, 'broker' | 'clients' | 'clock' | 'log' | 'strict'>,
    sources: readonly Source[],
    share: Share = { includes: () => true, counters: { fired: 0, late: 0, errors: 0 } },
  ) {
    this.counters = share.counters;
    this.#includes = share.includes;
    this.#progress = new Progress(services.broker, this.#agenda, share.store);
    this.#services = services;
    this.#sources = sources;
    this.#paused = new PausedRunAsUsers(services);
    this.#jumps = new Jumps(
      services.clock,
      services.log,
      !services.strict.enforces(SCHEDULER_POINTS['scheduler-jump-retention']),
    );
    services.clock.onRewind?.(() => {
      this.#saveAt = -Infinity;
      this.#disarm();
      // The reset ends with `resumeFromNow`.
      void this.pause();
    });
  }

  start(): void {
    if (this.#state !== 'waiting') return;
    this.#state = 'running';
    const { registry } = this.#services.broker;
    for (const source of this.#sources)
      this.#unwatch.push(
        registry.watch(source.kind, (key) => {
          this.#paused.get(idOf(source, key))?.check();
          this.#refresh(source, key);
          this.#arm();
        }),
      );
    this.rescan();
  }

  /** Reads every schedule and rule from the registry again. */
  rescan(): void {
    this.#mustScan = true;
    this.#arm();
  }

  async #scan(): Promise<void> {
    this.#mustScan = false;
    for (const source of this.#sources)
      await inSlices(this.#progress.keysOf(source), (key) => this.#refresh(source, key));
  }

  async pause(): Promise<void> {
    if (this.#state === 'running') this.#state = 'paused';
    await this.#working;
  }

  /** After a reset, nothing fires for the time before it. If the clock has gone back, the later times fire again. */
  async resumeFromNow(): Promise<void> {
    await this.pause();
    if (this.#state !== 'paused') return;
    const now = this.#services.clock.now();
    await inSlices([...this.#agenda.items()], (item) => {
      item.knownSince = now;
      if (item.doneUntil <= now && !this.#agenda.isPlanned(item, now)) return;
      item.doneUntil = now;
      this.#refresh(item.source, item.key);
    });
    if (this.#unwatch.length > 0) this.#state = 'running';
    this.#arm();
  }

  async stop(): Promise<void> {
    this.#state = 'stopped';
    this.#paused.clear();
    for (const unwatch of this.#unwatch.splice(0)) unwatch();
    this.#disarm();
    await this.#working;
  }

  /** Brings the agenda in line with one registry entry. */
  #refresh(source: Source, key: string): void {
    const { registry } = this.#services.broker;
    const id = idOf(source, key);
    const entry = registry.get(source.kind, key);
    const timetable = entry && this.#includes(source.queueOf(key)) ? source.timetableOf(entry) : undefined;
    const progress = this.#progress.get(id);
    if (timetable === undefined) this.#agenda.remove(id);
    else {
      const { revision } = timetable;
      const known = this.#agenda.get(id);
      const doneUntil = progress?.revision === revision ? progress.time : -Infinity;
      const knownSince = this.#services.clock.now();
      const item =
        known?.revision === revision
          ? known
          : this.#agenda.add({ id, source, key, revision, doneUntil, knownSince });
      this.#plan(item, timetable);
    }
    const { own, shared } = this.#changesFor(source, key);
    if (own.length + shared.length > 0) this.#unsaved.set(id, [source, key]);
  }

  #plan(item: Item, timetable: Timetable): void {
    const next = timetable.after(item.doneUntil);
    this.#agenda.setDue(item, next === undefined ? undefined : firingTimeOf(timetable, next));
  }

  #nextFiringAt(): number {
    return this.#jumps.firingAt(this.#agenda.nextTime);
  }

  #arm(): void {
    if (this.#state !== 'running' || this.#working !== undefined) return;
    if (this.#mustScan) {
      this.#work(() => this.#scan());
      return;
    }
    const { clock } = this.#services;
    const at = Math.min(this.#nextFiringAt(), this.#unsaved.size > 0 ? this.#saveAt : Infinity);
    if (at === this.#wakeAt) return;
    this.#disarm();
    if (at === Infinity) return;
    const delayMs = at - clock.now();
    const wake = (): void => this.#work(() => this.#fireAllDue());
    if (delayMs <= 0) {
      wake();
      return;
    }
    this.#wakeAt = at;
    const recheck = delayMs > RECHECK_MS ? [realTime(clock).after(RECHECK_MS, wake)] : [];
    this.#timers = [clock.after(delayMs, wake), ...recheck];
  }

  #disarm(): void {
    for (const timer of this.#timers) timer.cancel();
    this.#timers = [];
    this.#wakeAt = Infinity;
  }

  /** Runs one piece of work at a time, for which a jump and `waitUntilIdle` wait. It begins outside the registry's commit. */
  #work(run: () => Promise<void>): void {
    const { clock, log } = this.#services;
    this.#disarm();
    this.#working = Promise.resolve()
      .then(run)
      .catch((error: unknown) => log.error('Internal error while firing schedules', { error }))
      .then(() => {
        this.#working = undefined;
        this.#arm();
      });
    clock.track?.(this.#working);
  }

  async #fireAllDue(): Promise<void> {
    const { clock } = this.#services;
    while (this.#state === 'running') {
      const mustSave = this.#unsaved.size > 0 && this.#saveAt <= clock.now();
      if (mustSave) await this.#save();
      else if (this.#nextFiringAt() <= clock.now()) await this.#fire(this.#takeBatch());
      else return;
    }
  }

  #takeBatch(): readonly Taken[] {
    const { broker, clock } = this.#services;
    const now = clock.now();
    const batch: Taken[] = [];
    for (let taken = 0; taken < BATCH_MAX && this.#nextFiringAt() <= now; taken++) {
      const item = this.#agenda.takeDue(now);
      if (item === undefined) break;
      const entry = broker.registry.get(item.source.kind, item.key);
      const timetable = entry && item.source.timetableOf(entry);
      const first = timetable?.after(item.doneUntil);
      if (entry === undefined || timetable === undefined || first === undefined) continue;
      if (this.#isPaused(item)) {
        this.#agenda.setDue(item, Math.max(now + PAUSED_MS, afterJump(clock) + 1));
        continue;
      }
      const isInJump = this.#jumps.covers(first);
      const time = isInJump && this.#jumps.admit() ? first : lastTimeUpTo(timetable, first, now);
      if (time > first) this.counters.late++;
      const dueAt = firingTimeOf(timetable, time);
      const scheduledAt = isInJump && dueAt >= item.knownSince ? dueAt : undefined;
      batch.push({ item, entry, time, scheduledAt, before: item.doneUntil });
      item.doneUntil = time;
      this.#plan(item, timetable);
    }
    return batch.sort(
      (a, b) => a.time - b.time || Number(a.item.id > b.item.id) - Number(a.item.id < b.item.id),
    );
  }

  #isPaused({ id, source, key }: Item): boolean {
    return this.#paused.holds(id, {
      label: id,
      runAsUser: () => {
        const entry = this.#services.broker.registry.get(source.kind, key);
        return entry && source.runAsOf(entry);
      },
      onChange: () => {
        this.#refresh(source, key);
        this.#arm();
      },
    });
  }

  async #fire(batch: readonly Taken[]): Promise<void> {
    // A batch of paused entries writes nothing, so the engine would never yield to the event loop.
    if (batch.length === 0) await nextTurn();
    const { clock, log } = this.#services;
    const failed = new Set<Item>();
    const isWanted = ({ item }: Taken): boolean => this.#agenda.get(item.id) === item && !failed.has(item);
    for (const run of splitByQueue(batch)) {
      const wanted = run.filter(isWanted);
      try {
        await wanted[0]?.item.source.fire(wanted);
        this.counters.fired += wanted.length;
        for (const { item } of wanted) this.#unsaved.set(item.id, [item.source, item.key]);
      } catch (error) {
        this.counters.errors++;
        const { message } = BrokerError.from(error);
        log.warn('Failed to fire a schedule; retrying', { schedule: wanted[0]?.entry.key, message });
        for (const taken of wanted) {
          if (!isWanted(taken)) continue;
          failed.add(taken.item);
          taken.item.doneUntil = taken.before;
          this.#agenda.setDue(taken.item, Math.max(clock.now() + RETRY_MS, afterJump(clock) + 1));
        }
      }
    }
    await this.#save();
  }

  async #save(): Promise<void> {
    const saving: Promise<unknown>[] = [];
    for (const [id, [source, key]] of this.#unsaved) {
      if (saving.length === BATCH_MAX) break;
      this.#unsaved.delete(id);
      saving.push(
        this.#progress.save(this.#changesFor(source, key), (error) => this.#saveFailed(source, key, error)),
      );
    }
    await Promise.all(saving);
  }

  #saveFailed(source: Source, key: string, error: unknown): void {
    const { clock, log } = this.#services;
    this.#unsaved.set(idOf(source, key), [source, key]);
    // One warning is enough for a whole batch.
    if (this.#saveAt <= clock.now())
      log.warn("Failed to store a schedule's progress; retrying", {
        schedule: key,
        message: BrokerError.from(error).message,
      });
    this.#saveAt = clock.now() + RETRY_MS;
    this.#arm();
  }

  #changesFor(source: Source, key: string): ReturnType<Progress['changesFor']> {
    return this.#progress.changesFor(source, key, this.#includes(source.queueOf(key)));
  }
}

/** Splits a batch into runs of consecutive occurrences that have the same source and delivery queue. */
function splitByQueue(batch: readonly Taken[]): readonly (readonly Taken[])[] {
  const runs: Taken[][] = [];
  let current: string | undefined;
  for (const taken of batch) {
    const { source, key } = taken.item;
    const queue = idOf(source, source.queueOf(key));
    if (queue !== current) runs.push([]);
    current = queue;
    runs.at(-1)?.push(taken);
  }
  return runs;
}
