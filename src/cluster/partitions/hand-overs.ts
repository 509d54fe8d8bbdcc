import type { AcquiredLeadership } from '../contract.ts';
import type { Report } from './reports.ts';

/**
 * A node runs one hand-over at a time for every this many partitions of the cluster, so that moving all its partitions takes
 * about as long in any cluster.
 */
const PARTITIONS_PER_TURN = 16;
/** After this many of the balancer's polls, a successor that does not serve yet no longer holds up the others. */
const PATIENCE_POLLS = 10;

interface HandOversParts {
  readonly partitions: number;
  readonly pollMs: number;
  readonly monotonicMs: () => number;
}

interface Leader {
  readonly partition: number;
  readonly leadership: Pick<AcquiredLeadership, 'epoch'> | undefined;
  handOver(): void;
}

/**
 * Limits how many of a node's partitions are handed over at once. Take-overs that run together slow each other down, and a
 * partition pauses during its take-over.
 */
export class HandOvers {
  readonly #parts: HandOversParts;
  readonly #begun = new WeakSet<Leader>();
  readonly #places = new WeakMap<Leader, { readonly ahead: number; readonly since: number }>();
  readonly #running = new Map<number, { readonly epoch: number; readonly endsAt: number }>();
  #runningMax: number;

  constructor(parts: HandOversParts) {
    this.#parts = parts;
    this.#runningMax = Math.ceil(parts.partitions / PARTITIONS_PER_TURN);
  }

  get areDone(): boolean {
    return this.#running.size === 0;
  }

  /**
   * Begins the hand-over if it is this partition's turn, and otherwise does nothing. `ahead` is the number of partitions,
   * from any node, that the successor takes before this partition.
   */
  begin(leader: Leader, ahead = 0): void {
    const { pollMs, monotonicMs } = this.#parts;
    const place = this.#places.get(leader);
    const since = place?.ahead === ahead ? place.since : monotonicMs();
    this.#places.set(leader, { ahead, since });
    if (monotonicMs() - since < Math.floor(ahead / this.#runningMax) * pollMs * PATIENCE_POLLS) return;
    if (this.#begun.has(leader) || this.#running.size >= this.#runningMax) return;
    this.#begun.add(leader);
    const epoch = leader.leadership?.epoch ?? 0;
    this.#running.set(leader.partition, { epoch, endsAt: monotonicMs() + pollMs * PATIENCE_POLLS });
    leader.handOver();
  }

  /** Ends the turns of the partitions that have a new leader. */
  update(reports: Iterable<Report>): void {
    if (this.areDone) return;
    const led = [...reports].flatMap(({ owns }) => owns);
    for (const [partition, { epoch, endsAt }] of this.#running) {
      const isServed = led.some((one) => one.partition === partition && one.epoch > epoch);
      if (isServed || this.#parts.monotonicMs() >= endsAt) this.#running.delete(partition);
    }
  }

  /** From now on no partition waits for its turn. */
  hurry(): void {
    this.#runningMax = Infinity;
  }
}
