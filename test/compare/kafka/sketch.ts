import type { Random } from '../../support/harness/random.ts';
import { isTransactional, type Step } from './steps.ts';

export const TOPICS = ['a', 'b'];
export const PARTITIONS_MAX = 4;

type Choices = readonly (readonly [weight: number, make: () => Step | Step[]])[];

export interface SketchedGroup {
  readonly name: string;
  protocol: string;
  /** With their topics. */
  readonly members: Map<string, readonly string[]>;
}

/** The generator's random choices, and its rough picture of what the steps so far have done, by which most steps succeed. */
export class Sketch {
  readonly random: Random;
  /** The number of partitions of each topic that exists. */
  readonly topics = new Map<string, number>();
  readonly producers: readonly string[];
  /** The producers that have an open transaction, and those that have lost their transactional id. */
  readonly open = new Set<string>();
  readonly fenced = new Set<string>();
  readonly used = new Set<string>();
  readonly groups: readonly SketchedGroup[];

  constructor(random: Random) {
    this.random = random;
    this.producers = this.pick([
      ['plain', 'idem1', 'tx1a', 'tx1b', 'tx2a'],
      ['tx1a', 'tx1a', 'tx1b', 'tx2a'],
      ['idem1', 'idem2', 'tx1a', 'plain'],
    ]);
    this.groups = this.pick([['group1'], ['group2'], ['group1', 'group2']]).map((name) => ({
      name,
      protocol: this.pick(['classic', 'consumer']),
      members: new Map(),
    }));
  }

  pick<T>(items: readonly T[]): T {
    return items[this.random.below(items.length)]!;
  }

  maybe<T>(probability: number, ...values: readonly T[]): T | undefined {
    return this.random.chance(probability) ? this.pick(values) : undefined;
  }

  choose(choices: Choices): Step[] {
    let left = this.random.next() * choices.reduce((sum, [weight]) => sum + weight, 0);
    return [(choices.find(([weight]) => (left -= weight) < 0) ?? choices[0]!)[1]()].flat();
  }

  anyTopic(): string {
    return this.pick(this.topics.size === 0 || this.random.chance(0.03) ? TOPICS : [...this.topics.keys()]);
  }

  /** The first partition is the busiest, so that producers meet. */
  anyPartition(): string {
    const topic = this.anyTopic();
    const count = this.random.chance(0.03) ? PARTITIONS_MAX : (this.topics.get(topic) ?? 1);
    return `${topic}${this.random.chance(0.4) ? 0 : this.random.below(count)}`;
  }

  somePartitions(): string[] {
    return [...new Set(Array.from({ length: this.pick([1, 1, 2, 3]) }, () => this.anyPartition()))];
  }

  anyTransactional(): string {
    return this.pick(this.producers.filter(isTransactional));
  }

  /** A fenced producer mostly starts again before it goes on. */
  withRestart(producer: string, step: Step): Step[] {
    const restarts = this.fenced.has(producer) && this.random.chance(0.6);
    if (restarts || !this.used.has(producer)) this.takeOver(producer);
    if (step.do === 'end') this.open.delete(producer);
    else if (isTransactional(producer)) this.open.add(producer);
    return restarts ? [{ do: 'init', producer }, step] : [step];
  }

  takeOver(producer: string): void {
    for (const other of this.used)
      if (isTransactional(other) && other.slice(0, -1) === producer.slice(0, -1)) this.fenced.add(other);
    this.used.add(producer);
    this.fenced.delete(producer);
    this.open.delete(producer);
  }
}
