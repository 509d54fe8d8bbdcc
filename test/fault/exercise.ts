import type { SeededIds } from '../../src/base/ids.js';
import type { Timeline } from './timeline.js';
import { Violation } from './track.js';

/** One run of the broker, from a start to a kill. */
export interface Life {
  readonly port: (listener: string) => number;
  readonly random: SeededIds;
  readonly timeline: Timeline;
  /** Number of kills so far. */
  readonly kills: number;
}

/** A running load. It ends when its connections break. */
export interface RunningLoad {
  /** Rejects when something went wrong while the broker was still alive. */
  readonly done: Promise<void>;
}

/** Traffic of one kind, and what must hold after every kill. */
export interface Exercise {
  readonly name: string;
  /** Creates the exercise's resources. Called once, in the first run of the broker. */
  setUp(life: Life): Promise<void>;
  /** Runs at full speed until the broker dies. Errors after `isDead()` are expected. */
  load(life: Life, isDead: () => boolean): Promise<void>;
  /** The broker was just killed. */
  killed(): void;
  /** Called after a restart. Consumes everything, and throws a `Violation` if a guarantee was broken. */
  verify(life: Life): Promise<void>;
  /** The counts for the summary line. */
  summary(): string;
}

/**
 * The longest wait for a message that is still leased from the previous run. Checks that take longer leases wait
 * longer.
 */
const LEASE_WAIT_MS = 60_000;
/**
 * A longer gap between two polls means that the machine or this process stalled, so it does not count as waiting time.
 */
const POLL_GAP_MS_MAX = 1_000;

/** A timeout that counts only the time in which the broker could run. */
export class Patience {
  readonly #now: () => number;
  #left: number;
  #last: number;

  constructor(ms = LEASE_WAIT_MS, now: () => number = () => performance.now()) {
    this.#now = now;
    this.#left = ms;
    this.#last = now();
  }

  /** Whether the timeout has expired. Poll it often. */
  get isOver(): boolean {
    const now = this.#now();
    this.#left -= Math.min(now - this.#last, POLL_GAP_MS_MAX);
    this.#last = now;
    return this.#left <= 0;
  }
}

/** Whether the broker reports that `channels` hold no message in any state. */
export async function areEmpty(life: Life, channels: readonly string[]): Promise<boolean> {
  for (const channel of channels) {
    const path = `/api/v1/queues?prefix=${encodeURIComponent(channel)}`;
    const answer = await fetch(`http://127.0.0.1:${life.port('api')}${path}`);
    const { queues } = (await answer.json()) as { queues: readonly QueueCounts[] };
    // The byte count also includes messages that are being read from the disk for a receiver.
    if (queues.some((queue) => queue.channel === channel && queue.bytes > 0)) return false;
  }
  return true;
}

interface QueueCounts {
  readonly channel: string;
  readonly bytes: number;
}

/**
 * Calls `step` until all required messages have arrived and `channels` are empty. Throws a `Violation` if they do not
 * become empty.
 */
export async function drain(
  life: Life,
  queue: {
    readonly channels: readonly string[];
    readonly patience: Patience;
    readonly complete: () => boolean;
  },
  step: () => Promise<unknown>,
): Promise<void> {
  const { channels, patience, complete } = queue;
  for (;;) {
    const isComplete = complete();
    if (isComplete && (await areEmpty(life, channels))) return;
    if (patience.isOver) {
      // The caller's report of the missing messages is more useful than this error.
      if (!isComplete) return;
      throw new Violation(`${channels.join(', ')}: does not run empty`);
    }
    await step();
  }
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Runs `step` over and over until the broker is dead. */
export async function untilDead(isDead: () => boolean, step: () => Promise<void>): Promise<void> {
  await unlessDead(isDead, async () => {
    while (!isDead()) await step();
  });
}

/**
 * Runs `work`. A connection that breaks because the broker was killed is a normal end, but a `Violation` is always
 * thrown.
 */
export async function unlessDead(isDead: () => boolean, work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    await sleep(20);
    if (error instanceof Violation || !isDead()) throw error;
  }
}
