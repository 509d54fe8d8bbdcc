import { realTime, type Clock, type Timer } from '../../../base/clock.ts';
import type { Log } from '../../../base/log.ts';
import { within } from '../../../base/within.ts';
import type { BrokerView } from '../../../core/broker-api.ts';
import type { Placement, RoutingTarget } from '../../../core/ports/placement.ts';
import { RECOVERY_MS } from './delivery-loop.ts';
import { RunAsUserWatch, NEVER_PAUSED, type RightsSource } from './run-as-user.ts';
import { PlaceWatch } from './place-watch.ts';
import type { Worker, WorkerKind } from './worker-kind.ts';
import { outsideConnections } from '../../../transport/net/connection-scope.ts';

export interface SupervisorParts {
  readonly broker: Pick<BrokerView, 'registry' | 'resolve'>;
  readonly placement: Placement;
  readonly clients: RightsSource;
  readonly clock: Clock;
  readonly log: Log;
}

interface Entry<Definition, Running> {
  definition: Definition;
  readonly worker: Running;
  readonly runAsUser: RunAsUserWatch | undefined;
}

/**
 * Runs one worker for each definition of a kind that is placed on this node. It follows the definitions, their owners' rights and the
 * leaders of their partitions from `start` until `drain` or `stop`. A worker whose partition moves away drains, and one whose definition
 * is deleted or replaced stops. See docs/adr/0089.
 */
export class Supervisor<Definition, Running extends Worker<Definition> = Worker<Definition>> {
  readonly #parts: SupervisorParts;
  readonly #kind: WorkerKind<Definition, Running>;
  readonly #running = new Map<string, Entry<Definition, Running>>();
  /** The workers that have been removed and have not ended yet. */
  readonly #ending = new Map<Running, Promise<unknown>>();
  /** By key: resolves when the removed workers have ended, and the next one has been prepared and started. */
  readonly #transitions = new Map<string, Promise<unknown>>();
  readonly #starting = new Set<string>();
  readonly #retries = new Map<string, Timer>();
  /** Defined while it follows the definitions. */
  #watches: { readonly places: PlaceWatch; readonly stops: readonly (() => void)[] } | undefined;

  constructor(parts: SupervisorParts, kind: WorkerKind<Definition, Running>) {
    this.#parts = parts;
    this.#kind = kind;
  }

  get kind(): string {
    return this.#kind.kind;
  }

  get isStarted(): boolean {
    return this.#watches !== undefined;
  }

  get size(): number {
    return this.#running.size;
  }

  get(key: string): Running | undefined {
    return this.#running.get(key)?.worker;
  }

  *entries(): Iterable<readonly [string, Running]> {
    for (const [key, { worker }] of this.#running) yield [key, worker];
  }

  /** Includes those that are still ending. */
  all(): readonly Running[] {
    return [...Array.from(this.#running.values(), ({ worker }) => worker), ...this.#ending.keys()];
  }

  /** Idempotent. It may follow `stop`. */
  start(): void {
    if (this.#watches !== undefined) return;
    const review = (key: string): void => this.review(key);
    this.#watches = { places: new PlaceWatch(this.#parts, review), stops: this.#kind.watch(review) };
    for (const key of [...this.#kind.keys()]) review(key);
  }

  /** Starts, updates or ends the worker of this key, as its definition and its place now require. */
  review(key: string): void {
    this.#review(key, undefined);
  }

  /** Resolves when the changes that have been reviewed so far have taken effect, for one key or for all. */
  async settled(key?: string): Promise<void> {
    const pending = (): Promise<unknown>[] =>
      key === undefined ? [...this.#transitions.values()] : [this.#transitions.get(key) ?? []].flat();
    // A worker that is replaced during its preparation is prepared again.
    do await Promise.all(pending());
    while (key === undefined ? this.#starting.size > 0 : this.#starting.has(key));
  }

  /** Aborts the running work of one key, or of all for a reset, and starts new workers. */
  async restart(key?: string): Promise<void> {
    if (this.#watches === undefined) return;
    const keys = key === undefined ? new Set([...this.#running.keys(), ...this.#kind.keys()]) : [key];
    for (const one of keys) {
      this.#end(one, 'stop');
      this.review(one);
    }
    const stopped = key === undefined ? Array.from(this.#ending.keys(), (worker) => worker.stop()) : [];
    await Promise.all([this.settled(key), ...stopped]);
  }

  /** Starts no more work, and waits up to `graceMs` for the running work. */
  async drain(graceMs: number): Promise<void> {
    this.#stopWatching();
    for (const key of [...this.#running.keys()]) this.#end(key, 'drain');
    await within(this.#parts.clock, graceMs, this.settled());
  }

  /** Aborts the running work. Idempotent. */
  async stop(): Promise<void> {
    this.#stopWatching();
    const stopped = Array.from(this.#ending.keys(), (worker) => worker.stop());
    for (const key of [...this.#running.keys()]) this.#end(key, 'stop');
    await Promise.all([this.settled(), ...stopped]);
  }

  #stopWatching(): void {
    this.#watches?.places.stop();
    for (const stop of this.#watches?.stops ?? []) stop();
    this.#watches = undefined;
    for (const timer of this.#retries.values()) timer.cancel();
    this.#retries.clear();
  }

  /** `prepared` is the definition for which the wait before a start has just ended. */
  #review(key: string, prepared: Definition | undefined): void {
    if (this.#watches === undefined) return;
    const kind = this.#kind;
    const definition = kind.find(key);
    const place = definition === undefined ? undefined : kind.placeOf(definition);
    this.#watches.places.set(key, place);
    const isSame = (other: Definition | undefined): boolean =>
      other !== undefined && definition !== undefined && (kind.isSame?.(other, definition) ?? true);
    const entry = this.#running.get(key);
    const goesOn = isSame(entry?.definition);
    if (definition === undefined || !this.#isHere(place)) {
      this.#end(key, goesOn ? 'drain' : 'stop');
    } else if (entry !== undefined && goesOn) {
      entry.definition = definition;
      entry.runAsUser?.check();
      entry.worker.update?.(definition);
    } else {
      this.#end(key, 'stop');
      if (isSame(prepared)) this.#begin(key, definition);
      else this.#prepare(key, definition);
    }
  }

  #isHere(place: RoutingTarget | undefined): boolean {
    return place !== undefined && this.#parts.placement.owns(place);
  }

  #prepare(key: string, definition: Definition): void {
    if (this.#starting.has(key)) return;
    const kind = this.#kind;
    const predecessors = kind.isExclusive === true ? this.#transitions.get(key) : undefined;
    if (predecessors === undefined && kind.prepare === undefined) {
      this.#begin(key, definition);
      return;
    }
    this.#starting.add(key);
    const prepare = async (): Promise<void> => {
      try {
        await predecessors;
        if (this.#watches !== undefined) await kind.prepare?.(definition);
      } finally {
        this.#starting.delete(key);
      }
      this.#review(key, definition);
    };
    this.#track(
      key,
      prepare().catch((error: unknown) => this.#retryLater(key, error)),
    );
  }

  #begin(key: string, definition: Definition): void {
    const kind = this.#kind;
    let entry: Entry<Definition, Running> | undefined = undefined;
    const runAsUser =
      kind.ownerOf &&
      new RunAsUserWatch(this.#parts, {
        label: `${kind.kind} ${key}`,
        runAsUser: () => kind.ownerOf?.(entry?.definition ?? definition),
        onChange: () => entry?.worker.update?.(entry.definition),
      });
    let worker: Running | undefined;
    try {
      worker = outsideConnections(() => kind.start(definition, runAsUser ?? NEVER_PAUSED));
    } catch (error) {
      this.#retryLater(key, error);
    }
    if (worker === undefined) {
      runAsUser?.close();
      return;
    }
    entry = { definition, worker, runAsUser };
    this.#running.set(key, entry);
    void worker.finished?.then(() => {
      if (this.get(key) !== worker) return;
      this.#running.delete(key);
      runAsUser?.close();
    });
  }

  #end(key: string, how: 'drain' | 'stop'): void {
    const entry = this.#running.get(key);
    if (entry === undefined) return;
    const { worker, runAsUser } = entry;
    this.#running.delete(key);
    const ending = (how === 'drain' ? (worker.drain?.() ?? worker.stop()) : worker.stop())
      .catch((error: unknown) => this.#logFailure('Internal error while stopping a worker', key, error))
      .finally(() => {
        runAsUser?.close();
        this.#ending.delete(worker);
      });
    this.#ending.set(worker, ending);
    this.#track(key, ending);
  }

  #track(key: string, step: Promise<unknown>): void {
    const all: Promise<unknown> = Promise.all([this.#transitions.get(key), step]).then(() => {
      if (this.#transitions.get(key) === all) this.#transitions.delete(key);
    });
    this.#transitions.set(key, all);
  }

  #retryLater(key: string, error: unknown): void {
    if (this.#watches === undefined || this.#retries.has(key)) return;
    this.#logFailure('Failed to start a worker; retrying', key, error);
    const retry = (): void => {
      this.#retries.delete(key);
      this.review(key);
    };
    this.#retries.set(key, realTime(this.#parts.clock).after(RECOVERY_MS, retry));
  }

  #logFailure(text: string, key: string, error: unknown): void {
    this.#parts.log.error(text, { resource: `${this.kind} ${key}`, error });
  }
}
