/* One call on a queue of its own, and the history of that queue's messages. */
import type {
  Client,
  ConsumeOptions,
  Consumer,
  Delivery,
  Message,
  Protocol,
  QueueOptions,
} from '../../support/uniform-clients/client.ts';
import type { BrokerNode, Deployment } from '../../support/deployments/deployment.ts';
import { History } from '../../support/history/history.ts';
import { Patience } from '../../support/harness/patience.ts';

/** No lease ends during a trial, so a message whose acknowledgement was lost keeps its queue from becoming empty. */
export const LEASE_MS = 300_000;
/** For a receive that is forwarded whole. If its answer is lost, its messages return only when their lease ends. */
export const SHORT_LEASE_MS = 10_000;
/** For the round in which leases end while the calls wait. It must outlast the preparation of all cases. */
export const ENDING_LEASE_MS = 15_000;
const POLL_MS = 250;
const ARRIVAL_MS = 30_000;

export type Call = () => Promise<unknown>;

interface Traits {
  /** Tells it from the other cases of the same operations. */
  readonly how?: string;
  /** `never`: it must be answered while the leader is frozen. `maybe`: it has no answer that says more than that the node has read it. */
  readonly waits?: 'never' | 'maybe';
  /** It may have to wait for `SHORT_LEASE_MS`, so the sample leaves it out. */
  readonly isSlow?: boolean;
  /** It settles or renews a lease with a deadline, so it also runs with a lease that ends while it waits. */
  readonly beatsDeadline?: true;
  /** It runs only with a lease that ends while it waits. */
  readonly needsDeadline?: true;
  /** How long one receive waits. */
  readonly pollMs?: number;
  readonly queue?: QueueOptions & { readonly settings?: object };
  readonly consuming?: ConsumeOptions & { readonly session?: string };
}

export interface Case extends Traits {
  /** Keys of the product's table. */
  readonly operations: readonly string[];
  readonly protocol: Protocol;
  /** Runs before the fault, and returns the call that meets it. */
  readonly prepare: (trial: Trial) => Call | Promise<Call>;
}

/** Returns the function that makes a protocol's cases. Commas separate `operations`. */
export function casesOf<C extends Client>(protocol: Protocol<C>, common: Traits = {}) {
  return (
    operations: string,
    prepare: (trial: Trial<C>) => Call | Promise<Call>,
    traits: Traits = {},
  ): Case => ({
    ...common,
    ...traits,
    how: [common.how, traits.how].filter(Boolean).join(', '),
    operations: operations.split(', '),
    protocol,
    prepare: prepare as Case['prepare'],
  });
}

type ConsumerOf<C extends Client> = Awaited<ReturnType<C['consume']>>;
type DeliveryOf<C extends Client> = Awaited<ReturnType<ConsumerOf<C>['take']>>[number];
type Body = Pick<Delivery, 'body'>;

export class Trial<C extends Client = Client> {
  readonly name: string;
  readonly client: C;
  readonly node: BrokerNode;
  readonly history: History;
  readonly leaseMs: number;
  /** Fires when the trial is over. */
  readonly signal: AbortSignal;
  readonly #case: Case;
  #consumer: Promise<Consumer> | undefined;

  constructor(one: Case, parts: Pick<Trial<C>, 'name' | 'client' | 'node' | 'signal' | 'leaseMs'>) {
    this.#case = one;
    this.name = parts.name;
    this.client = parts.client;
    this.node = parts.node;
    this.signal = parts.signal;
    this.leaseMs = parts.leaseMs;
    this.history = new History(parts.name);
  }

  consumer(): Promise<ConsumerOf<C>> {
    this.#consumer ??= this.client.consume(this.name, { prefetch: 0, ...this.#case.consuming });
    return this.#consumer as Promise<ConsumerOf<C>>;
  }

  /** The next receive opens a new consumer. */
  forgetConsumer(): void {
    this.#consumer = undefined;
  }

  /** A new message that must arrive exactly once. A trial whose send fails has failed anyway, so it counts as confirmed at once. */
  message(): Message & Body {
    const number = this.history.send();
    this.history.confirm(number);
    return { body: Buffer.from(this.history.bodyOf(number)), key: this.#case.consuming?.session };
  }

  async send(count = 1): Promise<Body> {
    const messages = Array.from({ length: count }, () => this.message());
    await this.client.send(this.name, messages);
    return messages[0]!;
  }

  /** Polls until a message is delivered. */
  async next<D extends Body>(poll: () => Promise<readonly D[]>): Promise<D> {
    for (const patience = new Patience(ARRIVAL_MS); !patience.isOver;) {
      const [delivery] = await poll();
      if (delivery === undefined) continue;
      this.history.deliver({ body: delivery.body, heldUntil: Infinity });
      return delivery;
    }
    throw new Error('No message arrived');
  }

  async take(): Promise<DeliveryOf<C>> {
    const consumer = await this.consumer();
    return this.next(() => consumer.take(1, this.#case.pollMs ?? POLL_MS));
  }

  async hold(): Promise<DeliveryOf<C>> {
    await this.send();
    return this.take();
  }

  /** The message must never be delivered again. */
  removed({ body }: Body): void {
    this.history.removed(this.history.numberOf(body));
  }

  /** The message must be delivered again. */
  released({ body }: Body): void {
    this.history.released(this.history.numberOf(body));
  }

  async settle(how: 'ack' | 'release' | 'reject', ...deliveries: readonly Delivery[]): Promise<void> {
    const consumer: Consumer = await this.consumer();
    await consumer[how]!(deliveries);
    for (const delivery of deliveries) this[how === 'release' ? 'released' : 'removed'](delivery);
  }

  /** Sends one more message, so that a log's end can be told. Then it consumes all that is owed, which must empty the queue. */
  async verify(cluster: Deployment): Promise<void> {
    const { protocol } = this.#case;
    await this.send();
    while (this.history.missing.length > 0) await this.settle('ack', await this.take());
    this.history.check();
    if (protocol.guarantees.isLog) return;
    const patience = new Patience(ARRIVAL_MS);
    await cluster.until('an empty queue', () => {
      if (patience.isOver)
        throw new Error('The queue still has a message that was removed, or a second copy');
      return cluster.isEmpty(protocol.channelOf(this.name));
    });
  }
}

// What most protocols have.

export const sending =
  (count: number) =>
  async (trial: Trial): Promise<Call> => {
    // Opens the client's link.
    await trial.send(count);
    return () => trial.send(count);
  };

export async function receiving(trial: Trial): Promise<Call> {
  await trial.send();
  return async () => trial.settle('ack', await trial.take());
}

/** The consumer waits from before the fault. */
export async function listening(trial: Trial): Promise<Call> {
  await trial.settle('ack', await trial.hold());
  return async () => {
    const [delivery] = await Promise.all([trial.take(), trial.send()]);
    await trial.settle('ack', delivery);
  };
}

export const settling =
  (how: 'ack' | 'release' | 'reject', count = 1) =>
  async (trial: Trial): Promise<Call> => {
    const held: Delivery[] = [];
    while (held.length < count) held.push(await trial.hold());
    return () => trial.settle(how, ...held);
  };

export const purging =
  <C extends Client>(purge: (trial: Trial<C>) => Promise<unknown>) =>
  async (trial: Trial<C>): Promise<Call> => {
    trial.removed(await trial.send());
    return () => purge(trial);
  };

/** For a call after which the client still holds its message. */
export const holding =
  <C extends Client>(call: (trial: Trial<C>, held: DeliveryOf<C>) => Promise<unknown>) =>
  async (trial: Trial<C>): Promise<Call> => {
    const held = await trial.hold();
    return () => call(trial, held).then(() => trial.settle('ack', held));
  };

export const extending = holding(async (trial, held) => (await trial.consumer()).postpone!([held], LEASE_MS));
