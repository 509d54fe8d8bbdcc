import type { Random } from '../../support/harness/random.ts';
import { CHANNELS, type Message, type Settlement, type Step, type StepOf } from './steps.ts';
import { ROUTING_KEYS, Topology } from './topology.ts';

const STEPS_MIN = 25;
const STEPS_MAX = 55;
const BURST_MAX = 8;
const BACKLOG = 40;
const RETRY_SHARE = 0.1;

/** Draws the steps of one script. It does not know the servers' state, so some steps are refused. */
class Generator extends Topology {
  readonly #isCluster: boolean;
  /** Few channels make their consumers meet. */
  readonly #channels = Array.from({ length: this.pick([2, 3, 4, 5]) }, () => this.random.below(CHANNELS));
  readonly #transactional = this.maybe(0.25, this.pick(this.#channels));
  readonly #priorityShare = this.pick([0, 0, 0.7]);
  readonly #hasConsumerPriorities = this.random.chance(0.4);
  readonly #hasSharedPrefetch = this.random.chance(0.3);
  readonly #consumers: StepOf<'consume'>[] = [];
  #serial = 0;

  constructor(random: Random, isCluster: boolean) {
    super(random);
    this.#isCluster = isCluster;
  }

  script(hasRetries: boolean): Step[] {
    const steps = hasRetries ? this.#setUpRetries() : this.setUp();
    const weighted = this.#kinds().flatMap(([weight, draw]) => Array.from({ length: weight }, () => draw));
    const length = steps.length + STEPS_MIN + this.random.below(STEPS_MAX - STEPS_MIN);
    if (this.#transactional !== undefined) steps.push(this.#open(this.#transactional));
    while (steps.length < length) steps.push(...this.pick(weighted)());
    // The end shows every message that is left, with its place and its headers.
    for (const channel of new Set(this.#channels)) steps.push({ do: 'close', channel });
    for (const queue of this.queues.keys())
      steps.push({ do: 'consume', channel: 0, queue, tag: `last${++this.#serial}`, noAck: true });
    // RabbitMQ refuses a pause, which ends the script.
    if (this.random.chance(0.05)) steps.push({ do: 'flow', channel: 0 });
    return steps;
  }

  /** A short queue sends its dead letters to its own tail. It is filled while a slow consumer rejects what it gets. */
  #setUpRetries(): Step[] {
    const queue = '@q0';
    const channel = this.pick(this.#channels.filter((one) => one !== this.#transactional).concat(0));
    const steps = this.setUp().filter((step) => step.do !== 'queue' || step.name !== queue);
    const consume = { do: 'consume', channel, queue, tag: `c${++this.#serial}` } as const;
    const reject = (): Step => ({
      do: 'settle',
      channel,
      settlements: [{ how: this.pick(['nack', 'reject'] as const), index: 0 }],
    });
    this.#consumers.push(consume);
    return [
      this.retryQueue(queue),
      ...steps,
      { do: 'qos', channel, count: this.pick([1, 1, 2]) },
      consume,
      ...this.several(2, 4, () => this.#publish(this.pick([1, 1, 2]), queue)),
      ...this.some(3, reject),
    ];
  }

  #kinds(): [weight: number, draw: () => Step[]][] {
    const channel = (): number => this.pick(this.#channels);
    const transactional = this.#transactional ?? 0;
    const inTransactions = this.#transactional === undefined ? 0 : 1;
    return [
      [44, () => [this.#publish(this.some(BURST_MAX, () => 0).length)]],
      [50, () => [{ do: 'settle', channel: channel(), settlements: this.#settlements() }]],
      [22, () => this.#consume(channel())],
      [12, () => [{ do: 'get', channel: channel(), queue: this.#queue(), noAck: this.maybe(0.25, true) }]],
      [6, () => this.#cancel()],
      [4, () => [this.#qos(channel())]],
      [4, () => [{ do: 'recover', channel: channel(), async: this.maybe(0.2, true) }]],
      [5, () => this.#close(channel())],
      [2, () => [{ do: 'disconnect', channel: channel(), abruptly: this.maybe(0.5, true) }]],
      [16 * inTransactions, () => [this.#open(transactional), { do: 'commit', channel: transactional }]],
      [5 * inTransactions, () => [this.#open(transactional), { do: 'rollback', channel: transactional }]],
      [this.#isCluster ? 6 : 0, () => [{ do: 'flow', channel: channel(), active: this.maybe(0.5, true) }]],
      [1, () => [{ do: 'flow', channel: channel(), active: true }]],
      [2, () => [{ do: 'purge', channel: channel(), name: this.#queue() }]],
      [3, () => this.#work(channel())],
      [4, () => [this.#policy()]],
      [8, () => this.#changeTopology().map((step) => ({ ...step, channel: channel() }))],
    ];
  }

  #queue(): string {
    return this.pick(this.random.chance(0.7) ? this.work : [...this.queues.keys()]);
  }

  #open(channel: number): Step {
    return { do: 'open', channel, transactional: channel === this.#transactional || undefined };
  }

  #close(channel: number): Step[] {
    const isReopened = channel === this.#transactional || this.random.chance(0.3);
    return [{ do: 'close', channel }, ...(isReopened ? [this.#open(channel)] : [])];
  }

  #publish(count: number, queue?: string): Step {
    const exchange = queue === undefined ? this.pick(['', ...this.exchanges.keys()]) : '';
    const keys = exchange === '' ? this.work : ROUTING_KEYS;
    const key = queue ?? this.maybe(0.6, this.pick(keys));
    const expiration = this.maybe(0.04, this.ttl());
    const messages = Array.from({ length: count }, (): Message => ({
      body: `m${++this.#serial}`,
      key: key ?? (this.random.chance(0.05) ? '@none' : this.pick(keys)),
      headers: this.#headers(exchange, keys),
      priority: this.maybe(this.#priorityShare, this.pick([0, 1, 2, 4, 5, 9, 200])),
      expiration,
      mandatory: this.maybe(0.2, true),
      transient: this.maybe(0.15, true),
    }));
    return { do: 'publish', channel: this.pick(this.#channels), exchange, messages };
  }

  #headers(exchange: string, keys: readonly string[]): Message['headers'] {
    if (this.exchanges.get(exchange)?.type === 'headers' || this.random.chance(0.1)) return this.headers();
    return this.maybe(0.05, { [this.pick(['CC', 'BCC'])]: [this.pick(keys)] });
  }

  #settlements(): Settlement[] {
    const draw = (): Settlement => ({
      how: this.pick(['ack', 'ack', 'nack', 'nack', 'reject'] as const),
      index: this.random.chance(0.01) ? -1 : this.pick([0, 0, 0, 1, 2, 5]),
      multiple: this.maybe(0.25, true),
      requeue: this.maybe(0.6, true),
    });
    // A broker may dispatch between the settlements of a burst or after them, which a mixture of kinds would show.
    const first = draw();
    return first.how === 'ack' || !first.requeue ? this.some(3, () => first) : [first];
  }

  #qos(channel: number): Step {
    const global = this.maybe(this.#hasSharedPrefetch ? 0.5 : 0, true);
    return { do: 'qos', channel, count: this.pick([0, 1, 1, 2, 3, 5]), global };
  }

  #consume(channel: number): Step[] {
    const step: StepOf<'consume'> = {
      do: 'consume',
      channel,
      queue: this.#queue(),
      tag: `c${++this.#serial}`,
      noAck: this.maybe(0.08, true),
      exclusive: this.maybe(0.05, true),
      priority: this.maybe(this.#hasConsumerPriorities ? 0.6 : 0, this.pick([-1, 0, 1, 5])),
    };
    this.#consumers.push(step);
    // RabbitMQ gives a no-ack consumer of a quorum queue the prefetch too, so what it gets would depend on timing.
    if (step.noAck && this.isQuorum(step.queue)) return [{ do: 'qos', channel, count: 0 }, step];
    return this.random.chance(0.6) ? [this.#qos(channel), step] : [step];
  }

  #cancel(): Step[] {
    const cancelled = this.#consumers.splice(this.random.below(this.#consumers.length), 1);
    return cancelled.map(({ channel, tag }) => ({ do: 'cancel', channel, tag }));
  }

  #work(channel: number): Step[] {
    const global = this.maybe(this.work.some((name) => this.isQuorum(name)) ? 0 : 0.7, true);
    const queues = this.random.chance(0.3) ? [...this.work, ...this.work] : this.work;
    return [
      ...this.work.map((queue) => this.#publish(1 + this.random.below(BACKLOG), queue)),
      { do: 'work', channel, queues, prefetch: this.pick([1, 2, 4, 10]), global },
    ];
  }

  #policy(): Step {
    if (this.random.chance(0.15))
      return { do: 'policy', name: '@x0', definition: this.maybe(0.8, { 'alternate-exchange': '@x1' }) };
    const name = this.#queue();
    const limits = Object.entries(this.limits(name, this.isQuorum(name) || this.random.chance(0.05)));
    const operator = this.maybe(0.25, true);
    const allowed = limits.filter(([key]) => !operator || !/^(dead|consumer)/.test(key));
    return { do: 'policy', name, definition: this.maybe(0.8, Object.fromEntries(allowed)), operator };
  }

  #changeTopology(): Step[] {
    const name = this.#queue();
    const exchange = this.pick(['@x0', '@x1']);
    const conditions = { ifUnused: this.maybe(0.1, true), ifEmpty: this.maybe(0.1, true) };
    return this.pick<() => Step[]>([
      () => [this.bind()],
      () => [{ ...(this.bindings.length > 0 ? this.pick(this.bindings) : this.bind()), do: 'unbind' }],
      () => [this.queues.get(name)!],
      () => [{ do: 'delete', channel: 0, name, ...conditions }, this.queues.get(name)!],
      () => [{ do: 'delete', channel: 0, name }, this.#publish(2), this.queue(name)],
      () => [
        { do: 'delete', channel: 0, name: exchange, ifUnused: conditions.ifUnused },
        this.exchange(exchange),
        this.bind(),
      ],
    ])();
  }
}

export function generate(random: Random, isCluster: boolean): Step[] {
  return new Generator(random, isCluster).script(false);
}

/** Some scripts begin with a queue that retries through its own tail. */
export function generateWithRetries(random: Random, isCluster: boolean): Step[] {
  const steps = generate(random, isCluster);
  return random.chance(RETRY_SHARE) ? new Generator(random, isCluster).script(true) : steps;
}
