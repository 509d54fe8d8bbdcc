import type { Clock } from '../../../base/clock.ts';
import type { Log } from '../../../base/log.ts';
import { within } from '../../../base/within.ts';
import { pause } from '../../../cluster/held-calls.ts';
import type { JournalRequest } from '../../../cluster/partitions/replica.ts';
import type { NodeProblems } from '../../../cluster/problems.ts';
import { BrokerError } from '../../../core/errors.ts';
import { CONTROLLER } from '../../../core/ports/peer-partitions.ts';
import type { JetStreamJournalOptions } from '../../../journal/jetstream/index.ts';
import type { Streams } from '../streams.ts';
import { problemOf } from './findings.ts';
import type { Inspection, Intact, Inventory } from './inventory.ts';
import { WatchedStreams } from './watched-streams.ts';

/** How often a leader records its progress. After a crash, a loss of the writes since then cannot be noticed. */
const RECORD_MS = 5_000;
/** A leader inspects its streams at every fourth record, which is every 20 seconds. */
const RECORDS_PER_INSPECTION = 4;
/** The pause between inspections of a partition that is not served. */
const POLL_MS = 500;
/** Attempts while NATS does not answer. After that, another node gets the chance to lead. */
const TRIES = 20;
const RETRY_MS = 100;
/** How long a node that stops waits for its last records. */
const CLOSE_MS = 1_000;

interface GuardParts {
  readonly inventory: Inventory;
  readonly problems: NodeProblems;
  readonly clock: Clock;
  readonly log: Log;
}

type Request = Pick<JournalRequest, 'partition' | 'leaderEpoch'> & Partial<JournalRequest>;
type Admitted = Streams & Pick<JetStreamJournalOptions, 'identity' | 'leaderEpoch' | 'onClosed'>;

/** Lets a node open only the journals whose streams are intact, and ends its leadership when they no longer are. */
export class JournalGuard {
  /** The partitions that wait for their streams. */
  readonly blocked = new Set<number>();
  readonly #parts: GuardParts;
  readonly #generations = new Map<number, number>();
  #lastRecords: Promise<unknown> = Promise.resolve();

  constructor(parts: GuardParts) {
    this.#parts = parts;
  }

  /** The generation with which this node last opened the partition. */
  generationOf(partition: number): number {
    return this.#generations.get(partition) ?? 0;
  }

  /** Waits until the partition is intact. A leader keeps its leadership meanwhile, so that no older node creates empty streams. */
  async admit(request: Request): Promise<Admitted> {
    const { partition, leaderEpoch } = request;
    const intact = await this.#waitUntilIntact(request);
    const { identity } = intact;
    this.#generations.set(partition, identity.generation);
    const watched = new WatchedStreams(this.#parts.inventory, partition, intact);
    let isClosed = false;
    void this.#watch(watched, intact, {
      ...request,
      isStopping: () => isClosed || request.isStopping?.() === true,
    });
    const inspectAgain = async (epoch: number): Promise<number> => {
      const change = changeSince(intact, await this.#inspect(request));
      if (change !== undefined) throw new BrokerError('unavailable', change);
      return epoch;
    };
    return {
      ...watched.streams,
      identity,
      leaderEpoch: typeof leaderEpoch === 'number' ? leaderEpoch : leaderEpoch.then(inspectAgain),
      onClosed: () => {
        isClosed = true;
        this.#lastRecords = Promise.allSettled([this.#lastRecords, watched.record()]).then(() => undefined);
      },
    };
  }

  async close(): Promise<void> {
    await within(this.#parts.clock, CLOSE_MS, this.#lastRecords);
  }

  async #waitUntilIntact(request: Request): Promise<Intact> {
    const { problems, clock, log } = this.#parts;
    const { partition } = request;
    const subject = `streams of partition ${partition}`;
    try {
      for (;;) {
        const inspection = await this.#inspect(request);
        if (inspection.finding === undefined) return inspection;
        const problem = problemOf(partition, inspection.finding);
        if (problems.set(subject, problem)) log.error(problem.message, { partition });
        this.blocked.add(partition);
        // There is nothing to catch up with, so a leader that stops may hand the partition to this node.
        if (partition !== CONTROLLER) request.onFollow?.(0);
        await pause(clock, POLL_MS);
      }
    } finally {
      problems.clear(subject);
      this.blocked.delete(partition);
    }
  }

  async #inspect({ partition, isStopping }: Request): Promise<Inspection> {
    for (let tries = 1; isStopping?.() !== true; tries++) {
      try {
        return await this.#parts.inventory.inspect(partition);
      } catch (error) {
        if (tries >= TRIES) throw error;
      }
      await pause(this.#parts.clock, RETRY_MS);
    }
    throw new BrokerError('draining', 'This node has stopped following the partition');
  }

  /** Never rejects. */
  async #watch(watched: WatchedStreams, opened: Intact, request: Request): Promise<void> {
    const { inventory, clock, log } = this.#parts;
    const { partition, isStopping, onFenced } = request;
    for (let round = 1; ; round++) {
      await pause(clock, RECORD_MS);
      if (isStopping?.() === true) return;
      try {
        await watched.record();
        if (!watched.hasWritten || round % RECORDS_PER_INSPECTION !== 0) continue;
        const change = changeSince(opened, await inventory.inspect(partition));
        if (change !== undefined) onFenced?.(change);
      } catch (error) {
        log.debug("Failed to update the cluster's inventory; retrying later", {
          partition,
          error: String(error),
        });
      }
    }
  }
}

/** Why a journal that was opened must be opened again, if it must. */
function changeSince(opened: Intact, now: Inspection): string | undefined {
  if (now.finding !== undefined) return now.finding.found;
  return now.identity.generation > opened.identity.generation ? 'a loss of its data was accepted' : undefined;
}
