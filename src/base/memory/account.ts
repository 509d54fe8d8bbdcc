import { BodyBudget } from '../body-budget.ts';
import { realTime, type Clock } from '../clock.ts';
import type { Log } from '../log.ts';
import { BulkInput } from './bulk-input.ts';
import { ConnectionPool } from './connection-pool.ts';
import { FanOutMemory } from './fan-out-memory.ts';
import type { Holder } from './holder.ts';
import { storedShareBytes } from './stored-share.ts';

const RECENT_ACTIONS_MAX = 50;
/** Refusals for one resource are reported once in this time, and no more actions are logged in it than are kept. */
const REPORT_EVERY_MS = 60_000;

const LOG_LINES = {
  paused:
    'Paused deliveries to a connection that does not read or settle, because memory is short (CONNECTIONS_MEMORY_MAX_BYTES)',
  closed: 'Closed the stalled connection that held the most memory (CONNECTIONS_MEMORY_MAX_BYTES)',
  refused: 'Refusing messages for a resource that holds too much of the memory (STORE_MEMORY_MAX_BYTES)',
} as const;
const ALARM_LINE =
  'Memory alarm: all sends are refused until the stored state is below STORE_MEMORY_MAX_BYTES. GET /api/v1/memory lists the largest holders';

export type MemoryLimits = Readonly<Record<'stored' | 'connections' | 'requests', number>>;

export interface Holding {
  readonly kind: 'connection' | 'queue' | 'resource';
  /** A connection's id, a queue's channel, or a description. */
  readonly name: string;
  readonly peer?: string;
  readonly bytes: number;
}

interface MemoryAction extends Holding {
  readonly action: keyof typeof LOG_LINES;
  /** Unix ms. */
  readonly at: number;
}

/** Something that keeps state in memory: a partition, or a connector. */
export interface StoredState {
  readonly memoryBytes: number;
  /** What waits for its journal. */
  readonly unwrittenBytes?: number;
  holdings(): Iterable<Holding>;
}

const NO_LIMITS: MemoryLimits = { stored: Infinity, connections: Infinity, requests: Infinity };

/** The memory of one node: who holds it, and what was done about that (ADR-0064). */
export class MemoryAccount {
  readonly limits: MemoryLimits;
  readonly requests: BodyBudget;
  /** A part of `requests`. */
  readonly fanOuts: FanOutMemory;
  readonly connections: ConnectionPool;
  readonly stored = new Set<StoredState>();
  readonly bulkInput = new BulkInput(() => {
    let bytes = 0;
    for (const state of this.stored) bytes = Math.max(bytes, state.unwrittenBytes ?? 0);
    return bytes;
  });
  /** Oldest first. */
  readonly recentActions: MemoryAction[] = [];
  readonly actionCounts = { paused: 0, closed: 0, refused: 0 };
  readonly #clock: Clock;
  readonly #log: Log | undefined;
  readonly #refused = new Set<string>();
  #periodEndsAt = 0;
  #alarmLoggedAt = -Infinity;
  #startSteps = 0;
  #logLinesLeft = 0;

  constructor(clock: Clock, limits = NO_LIMITS, log?: Log) {
    this.limits = limits;
    this.#clock = realTime(clock);
    this.#log = log;
    this.requests = new BodyBudget(limits.requests, this.#clock);
    this.fanOuts = new FanOutMemory(this.requests, this.#clock);
    this.connections = new ConnectionPool(limits.connections, this.#clock, (action, holder) =>
      this.#report(action, describeHolder(holder)),
    );
  }

  get storedBytes(): number {
    let bytes = 0;
    for (const state of this.stored) bytes += state.memoryBytes;
    return bytes;
  }

  get isStarting(): boolean {
    return this.#startSteps > 0;
  }

  /** What a start declares passes the memory alarm, because nobody could end the alarm of a broker that does not start. */
  async whileStarting<T>(step: () => Promise<T>): Promise<T> {
    this.#startSteps++;
    try {
      return await step();
    } finally {
      this.#startSteps--;
    }
  }

  /** Whether a resource may hold more. If not, that is reported, and the caller must refuse the message. */
  mayGrow(holding: Holding, shareBytes = storedShareBytes(this.storedBytes, this.limits.stored)): boolean {
    if (holding.bytes <= shareBytes) return true;
    this.#renewPeriod();
    if (!this.#refused.has(holding.name)) this.#report('refused', holding);
    this.#refused.add(holding.name);
    return false;
  }

  /** Logs that the stored state is over its limit, at most once a minute. */
  reportAlarm(): void {
    const now = this.#clock.now();
    if (now < this.#alarmLoggedAt + REPORT_EVERY_MS) return;
    this.#alarmLoggedAt = now;
    this.#log?.warn(ALARM_LINE, { usedBytes: this.storedBytes, limitBytes: this.limits.stored });
  }

  *holdings(): Iterable<Holding> {
    for (const holder of [...this.connections.holders])
      if (holder.line !== undefined) yield describeHolder(holder);
    for (const state of this.stored) yield* state.holdings();
  }

  stop(): void {
    this.fanOuts.stop();
    this.requests.stop();
    this.connections.stop();
  }

  #renewPeriod(): void {
    const now = this.#clock.now();
    if (now < this.#periodEndsAt) return;
    this.#periodEndsAt = now + REPORT_EVERY_MS;
    this.#logLinesLeft = RECENT_ACTIONS_MAX;
    this.#refused.clear();
  }

  #report(action: MemoryAction['action'], holding: Holding): void {
    const { kind, name, ...details } = holding;
    this.actionCounts[action]++;
    this.recentActions.push({ ...holding, action, at: this.#clock.now() });
    if (this.recentActions.length > RECENT_ACTIONS_MAX) this.recentActions.shift();
    this.#renewPeriod();
    if (this.#logLinesLeft-- > 0) this.#log?.warn(LOG_LINES[action], { [kind]: name, ...details });
  }
}

function describeHolder({ id, line, bytes }: Holder): Holding {
  return { kind: 'connection', name: id, peer: line?.peer ?? '', bytes };
}
