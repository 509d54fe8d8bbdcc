import { createHash, randomInt } from 'node:crypto';
import type { Clock } from '../../base/clock.ts';
import { globMatcher } from '../../base/glob.ts';
import { BrokerError } from '../errors.ts';
import type { Fault, FaultInput } from '../ports/faults.ts';

/** Most faults at one time. Those that have used up their count make room for new ones. */
const FAULTS_MAX = 1000;
/** Seeds that the broker chooses are below this. */
const RANDOM_SEED_BOUND = 2 ** 31;

/** One fault, and the decisions that it has made. */
export class FaultRule {
  readonly id: string;
  readonly input: FaultInput;
  readonly matches: (name: string) => boolean;
  /** For each call that this fault is slowing, the function that lets the call go on. */
  readonly #holds = new Set<() => void>();
  #offers = 0;
  #applied = 0;

  constructor(id: string, input: FaultInput, matches: FaultRule['matches']) {
    this.id = id;
    this.input =
      input.probability === undefined
        ? input
        : { ...input, seed: input.seed ?? randomInt(RANDOM_SEED_BOUND) };
    this.matches = matches;
  }

  get isSpent(): boolean {
    return this.#applied >= (this.input.count ?? Infinity);
  }

  /** Decides whether the fault applies this time. The decision depends only on the seed and on how many came before it. */
  offer(): boolean {
    if (this.isSpent) return false;
    const { probability, seed } = this.input;
    if (probability !== undefined) {
      const digest = createHash('sha256')
        .update(`${seed} ${this.#offers++}`)
        .digest();
      if (digest.readUInt32BE() / 2 ** 32 >= probability) return false;
    }
    this.#applied++;
    return true;
  }

  get isHolding(): boolean {
    return this.#holds.size > 0;
  }

  /** Resolves after the fault's delay, or when the fault is removed. */
  hold(clock: Clock): Promise<void> {
    return new Promise((resolve) => {
      const release = (): void => {
        timer.cancel();
        this.#holds.delete(release);
        resolve();
      };
      const timer = clock.after(this.input.delayMs ?? 0, release);
      this.#holds.add(release);
    });
  }

  releaseHolds(): void {
    for (const release of this.#holds) release();
  }

  /** A sentence fragment for traces and errors. */
  describe(effect: string): string {
    const { kind, seed } = this.input;
    return `injected ${kind} (${this.id}${seed === undefined ? '' : `, seed ${seed}`}): ${effect}`;
  }

  view(): Fault {
    return { id: this.id, ...this.input, applied: this.#applied };
  }
}

/** The faults of one broker, oldest first. */
export class FaultRules {
  #all: readonly FaultRule[] = [];
  #added = 0;

  get all(): readonly FaultRule[] {
    return this.#all;
  }

  add(input: FaultInput, matches = globMatcher(input.channel)): FaultRule {
    if (this.#all.length >= FAULTS_MAX)
      this.#all = this.#all.filter((rule) => !rule.isSpent || rule.isHolding);
    if (this.#all.length >= FAULTS_MAX)
      throw new BrokerError(
        'limit',
        `Cannot add the fault: ${FAULTS_MAX} faults are active. Remove some first.`,
      );
    const rule = new FaultRule(`fault-${++this.#added}`, input, matches);
    this.#all = [...this.#all, rule];
    return rule;
  }

  remove(id: string): void {
    const removed = this.#all.find((rule) => rule.id === id);
    if (removed === undefined) throw new BrokerError('not-found', `Fault '${id}' does not exist.`);
    this.#all = this.#all.filter((rule) => rule.id !== id);
    removed.releaseHolds();
  }

  clear(): void {
    for (const rule of this.#all) rule.releaseHolds();
    this.#all = [];
  }
}
