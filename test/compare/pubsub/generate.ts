import type { Random } from '../../support/harness/random.ts';
import type { Kind, Message, Step, SubscriptionSettings } from './steps.ts';

const NAMES: Readonly<Record<Kind, readonly string[]>> = {
  topics: ['t0', 't1', 't2'],
  subscriptions: ['s0', 's1', 's2', 's3'],
  snapshots: ['p0', 'p1'],
  schemas: ['a0'],
};
const KINDS = Object.keys(NAMES) as Kind[];
const FLAWS = ['omits-default', 'omits-required', 'wrong-type', 'extra-field'] as const;
/** The fewest attempts that a dead-letter policy can allow. */
const ATTEMPTS = 5;
const ROUNDS = 30;
/** The values that Google or its emulator refuses. */
export const INVALID = {
  topicRetention: ['599s', '2678401s'],
  retention: ['599s', '2678400s', '2678401s'],
  ackDeadline: [-1, 9, 601],
  attempts: [4, 101],
};

class Generator {
  readonly steps: Step[] = [];
  readonly #random: Random;
  #published = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  begin(): void {
    if (this.#random.chance(0.5)) this.steps.push({ do: 'schema', name: 'a0' });
    for (const name of NAMES.topics) this.#topic(name);
    for (const name of NAMES.subscriptions) this.#subscription(name);
  }

  round(): void {
    const subscription = this.#name('subscriptions');
    const draw = this.#random.next();
    if (draw < 0.3) this.#publish();
    else if (draw < 0.55) this.#receive(subscription);
    else if (draw < 0.6) this.#exhaust(subscription);
    else if (draw < 0.67) this.steps.push({ do: 'snapshot', name: this.#name('snapshots'), subscription });
    else if (draw < 0.75) this.#seek(subscription);
    else this.#administer();
  }

  end(): void {
    for (const subscription of NAMES.subscriptions) this.steps.push({ do: 'pull', subscription });
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#random.below(items.length)]!;
  }

  #name(kind: Kind): string {
    return this.#pick(NAMES[kind]);
  }

  /** Mostly one of `valid`, because an invalid value ends the script if the emulator accepts it. */
  #value<T>(valid: readonly T[], invalid: readonly T[]): T {
    return this.#pick(this.#random.chance(0.06) ? invalid : valid);
  }

  #topic(name: string): void {
    this.steps.push({
      do: 'topic',
      name,
      ...(this.#random.chance(0.2) && { schema: 'a0' }),
      ...(this.#random.chance(0.2) && {
        retention: this.#value(['600s', '2678400s'], INVALID.topicRetention),
      }),
    });
  }

  #settings(): SubscriptionSettings {
    const random = this.#random;
    return {
      ...(random.chance(0.4) && { ackDeadlineSeconds: this.#value([10, 60, 600], INVALID.ackDeadline) }),
      ...(random.chance(0.2) && {
        messageRetentionDuration: this.#value(['600s', '604800s'], INVALID.retention),
      }),
      ...(random.chance(0.4) && { retainAckedMessages: random.chance(0.8) }),
      ...(random.chance(0.25) && {
        deadLetterPolicy: {
          deadLetterTopic: this.#name('topics'),
          maxDeliveryAttempts: this.#value([0, ATTEMPTS, ATTEMPTS, 100], INVALID.attempts),
        },
      }),
    };
  }

  #subscription(name: string): void {
    const settings = {
      ...this.#settings(),
      ...(this.#random.chance(0.25) && { enableMessageOrdering: true }),
    };
    this.steps.push({ do: 'subscription', name, topic: this.#name('topics'), settings });
  }

  #message(): Message {
    return {
      n: ++this.#published,
      ...(this.#random.chance(0.15) && { flaw: this.#pick(FLAWS) }),
      ...(this.#random.chance(0.4) && { attributes: this.#pick([{ colour: 'red' }, { a: '', é: 'ü' }]) }),
    };
  }

  #publish(): void {
    const messages = Array.from({ length: this.#value([1, 1, 2, 5], [0]) }, () => this.#message());
    const key = this.#random.chance(0.4) && { key: this.#pick(['k0', 'k1']) };
    this.steps.push({ do: 'publish', topic: this.#name('topics'), ...key, messages });
  }

  #receive(subscription: string): void {
    this.steps.push({ do: 'pull', subscription });
    for (const how of ['ack', 'nack'] as const)
      if (this.#random.chance(0.6)) this.steps.push({ do: how, subscription, every: this.#pick([1, 2, 3]) });
  }

  #exhaust(subscription: string): void {
    for (let i = 0; i < ATTEMPTS; i++)
      this.steps.push({ do: 'pull', subscription }, { do: 'nack', subscription, every: 1 });
    this.steps.push({ do: 'pull', subscription });
  }

  #seek(subscription: string): void {
    const to = this.#pick(['past', 'future', ...NAMES.snapshots]);
    this.steps.push({ do: 'seek', subscription, to }, { do: 'pull', subscription });
  }

  #administer(): void {
    const kind = this.#pick(KINDS);
    const name = this.#name(kind);
    const actions = [
      () => this.steps.push({ do: 'get', kind, name }),
      () => this.steps.push({ do: 'delete', kind, name }),
      () => this.steps.push({ do: 'list', kind }),
      () => {
        const owned = this.#pick(['subscriptions', 'snapshots'] as const);
        this.steps.push({ do: 'list', kind: owned, topic: this.#name('topics') });
      },
      () => this.steps.push({ do: 'update', name: this.#name('subscriptions'), settings: this.#settings() }),
      () => this.steps.push({ do: 'schema', name: 'a0', isBroken: this.#random.chance(0.3) }),
      () => this.#topic(this.#name('topics')),
      () => this.#subscription(this.#name('subscriptions')),
    ];
    this.#pick(actions)();
  }
}

export function generate(random: Random): Step[] {
  const generator = new Generator(random);
  generator.begin();
  for (let i = 0; i < ROUNDS; i++) generator.round();
  generator.end();
  return generator.steps;
}
