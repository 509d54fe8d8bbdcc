import { SeededIds } from '../../src/base/ids.ts';
import type { AcquiredLeadership, Coordinator } from '../../src/cluster/contract.ts';
import { ControllerElection } from '../../src/cluster/partitions/controller-election.ts';
import type { BrokerRequest } from '../../src/cluster/partitions/replica.ts';
import { openBroker, type OpenBroker } from '../../src/core/broker.ts';
import type { ChannelName } from '../../src/core/channel-name.ts';
import { BrokerError } from '../../src/core/errors.ts';
import { UNCONTESTED } from '../../src/core/ports/leadership.ts';
import type { Delivery, LeaseToken, OrderingSettings } from '../../src/core/queue-types.ts';
import type { Streams } from '../../src/app/cluster/streams.ts';
import type { ClockFaults } from '../support/simulated/time.ts';
import { BaseProcess, LIMITS, START_AGAIN_MS } from './base-process.ts';
import { withBrokerBug, withJournalBug, withStreamBug } from './bugs.ts';
import { Violation as RigViolation } from '../support/history/violation.ts';
import { Violation } from './history.ts';
import { FIFO, PLAIN, priorityOf } from './queues.ts';
import type { World } from './world.ts';

/** Longer than a simulation runs, so that a retried send is always deduplicated. */
const DEDUP_MS = 60_000;
const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
const bytes = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value));

/** Returns the id at the start of a message's body. A body that cannot be read is a violation. */
export function idOf(message: Delivery['message']): string {
  try {
    return text(message.body).split(' ', 1)[0] as string;
  } catch (error) {
    throw new Violation(`the dispatched message cannot be read: ${String(error)}`);
  }
}

/** Under strict priorities, one receive gets the messages that were never delivered with the highest priority first. */
export function checkPriorities(
  deliveries: readonly Delivery[],
  ordering: OrderingSettings | undefined,
): void {
  if (ordering === undefined || ordering.priorityTurns !== undefined) return;
  const fresh = deliveries.filter(({ channel, attempt }) => channel === PLAIN && attempt === 1);
  for (const [i, { message }] of fresh.entries()) {
    const earlier = fresh[i - 1]?.message;
    if (earlier !== undefined && earlier.priority < message.priority)
      throw new Violation(`${idOf(earlier)} overtakes ${idOf(message)}, which has a higher priority`);
  }
}

export interface SendCall {
  readonly do: 'send';
  readonly batch: string;
  readonly messages: readonly { readonly id: string; readonly channel: string; readonly size: number }[];
  /** Whether the messages have deduplication ids, so that a retry stores nothing twice. */
  readonly hasDedupIds: boolean;
  /** Whether a consumer may get the messages before they are durable. */
  readonly early: boolean;
}
export interface ReceiveCall {
  readonly do: 'receive';
  readonly queue: string;
  readonly max: number;
  readonly waitMs: number;
  readonly leaseMs: number;
}
/** Runs a consumer for `waitMs` that accepts messages before they are durable. */
export interface ConsumeCall extends Omit<ReceiveCall, 'do'> {
  readonly do: 'consume';
}
export interface SettleCall {
  readonly do: 'ack' | 'nack' | 'extend';
  readonly durable: boolean;
  readonly tokens: readonly (LeaseToken & { readonly id: string })[];
}
export type Call = SendCall | ReceiveCall | ConsumeCall | SettleCall;

export interface Serving {
  readonly broker: OpenBroker;
  readonly leadership: AcquiredLeadership;
  readonly epoch: number;
}

/** One run of a node, from its start to its crash or stop. It uses the product's own classes on the simulated NATS. */
export class NodeProcess extends BaseProcess {
  readonly stopped: Promise<void>;
  serving: Serving | undefined;
  readonly #world: World;
  #election: ControllerElection | undefined;
  #stop: () => void = () => undefined;
  #isStopping = false;

  constructor(world: World, name: string, faults: ClockFaults) {
    super(world, name, faults);
    this.#world = world;
    world.network.join(name, this.clock).serve('broker', { request: (_from, body) => this.#answer(body) });
    this.stopped = this.#run();
    this.stopped.catch((error: unknown) => world.fail(error));
  }

  get isLeader(): boolean {
    return this.serving !== undefined;
  }

  override kill(): void {
    super.kill();
    this.serving = undefined;
  }

  stop(): Promise<void> {
    this.#isStopping = true;
    this.#election?.cancel();
    this.#stop();
    return this.stopped;
  }

  protected override streamsOf(partition: number): Streams {
    const streams = super.streamsOf(partition);
    return { ...streams, stream: withStreamBug(streams.stream, this.#world.bug) };
  }

  async #run(): Promise<void> {
    const stopAsked = new Promise<string>((resolve) => (this.#stop = () => resolve('stopped')));
    while (!this.#stopping()) {
      // Simulated clients try one node after another, so no connection is forwarded.
      const election = new ControllerElection({ isGateway: false });
      this.#election = election;
      let coordinator: Coordinator | undefined;
      try {
        coordinator = await this.join(election);
        this.startElection(election, { coordinator, openBroker: (request) => this.#open(request) });
        const { broker, leadership } = await election.leading;
        this.serving = { broker: await this.#prepare(broker), leadership, epoch: leadership.epoch };
        await Promise.race([election.lost, stopAsked]);
      } catch (error) {
        this.rethrowIfBug(error);
      }
      this.serving = undefined;
      await election.close();
      await coordinator?.close();
      if (!this.#stopping()) await new Promise<void>((resolve) => this.clock.after(START_AGAIN_MS, resolve));
    }
    this.clock.end();
  }

  #stopping(): boolean {
    return this.#isStopping;
  }

  /** Without `lastCheckpoint`, even a fenced leader tries to write one, which the fencing has to refuse. */
  async #open({ journal, leadership }: BrokerRequest): Promise<OpenBroker> {
    const { bug, seed } = this.#world;
    const broker = await openBroker({
      journal: withJournalBug(journal, bug),
      clock: this.clock,
      log: this.#world.logOf(this.name),
      ids: new SeededIds(seed),
      limits: LIMITS,
      leadership: bug === 'lease-not-checked' ? UNCONTESTED : leadership,
    });
    this.brokers.set(0, broker);
    return broker;
  }

  async #prepare(broker: OpenBroker): Promise<OpenBroker> {
    const { bug, ordering } = this.#world;
    const dedupWindowMs = bug === 'tried-again-is-new' ? 0 : DEDUP_MS;
    for (const [channel, settings] of [
      [PLAIN, { dedupWindowMs, ordering }],
      [FIFO, { dedupWindowMs, subChannelMarks: ['.g.'] }],
    ] as const)
      await broker.change([{ do: 'create-queue', channel, settings, ifMissing: true }]);
    return withBrokerBug(broker, bug);
  }

  async #answer(body: Uint8Array): Promise<Uint8Array> {
    const { serving } = this;
    if (serving === undefined) throw new BrokerError('unavailable', 'not the leader');
    const call = JSON.parse(text(body)) as Call;
    try {
      return bytes(await this.#perform(call, serving));
    } catch (error) {
      if (error instanceof RigViolation) this.#world.fail(error);
      throw error;
    }
  }

  #dispatched(deliveries: readonly Delivery[], epoch: number): SettleCall['tokens'] {
    const found = deliveries.map(({ channel, sequence, attempt, message }) => ({
      channel,
      sequence,
      attempt,
      id: idOf(message),
    }));
    this.#world.history.dispatched(
      found.map(({ id }) => id),
      epoch,
    );
    return found;
  }

  async #consume(call: ConsumeCall, { broker, epoch }: Omit<Serving, 'leadership'>): Promise<unknown> {
    const { queue, max, waitMs, leaseMs } = call;
    const found: SettleCall['tokens'][number][] = [];
    const consumer = broker.consume({
      channel: queue as ChannelName,
      credit: max,
      early: true,
      dispatchMode: { kind: 'lease', leaseMs },
      onDeliveries: (deliveries) => {
        try {
          found.push(...this.#dispatched(deliveries, epoch));
        } catch (error) {
          this.#world.fail(error);
        }
      },
      onCancel: () => undefined,
    });
    await new Promise<void>((resolve) => void this.clock.after(waitMs, resolve));
    consumer.cancel();
    return found;
  }

  async #perform(call: Call, { broker, epoch }: Serving): Promise<unknown> {
    const { history, ordering } = this.#world;
    if (call.do === 'send') {
      const outcomes = await broker.send(
        call.messages.map(({ id, channel, size }) => ({
          channel: channel as ChannelName,
          body: Buffer.from(`${id} ${'.'.repeat(size)}`),
          ...(ordering && { priority: priorityOf(size) }),
          ...(call.hasDedupIds && { dedupId: id }),
        })),
        { form: 'send', allOrNothing: true, early: call.early },
      );
      const refused = outcomes.find((outcome) => !outcome.ok);
      if (refused?.ok === false) throw refused.error;
      history.stored(call.batch);
      return {};
    }
    if (call.do === 'consume') return this.#consume(call, { broker, epoch });
    if (call.do === 'receive') {
      const { queue, max, waitMs, leaseMs } = call;
      const deliveries = await broker.receive({
        channel: queue as ChannelName,
        max,
        waitMs,
        dispatchMode: { kind: 'lease', leaseMs },
      });
      checkPriorities(deliveries, ordering);
      return this.#dispatched(deliveries, epoch);
    }
    const { tokens, durable } = call;
    const settlement =
      call.do === 'ack'
        ? ({ kind: 'ack' } as const)
        : call.do === 'nack'
          ? ({ kind: 'nack', cause: 'failed', to: 'origin' } as const)
          : ({ kind: 'extend', leaseMs: 300 } as const);
    const { refused } = await broker.settle({ tokens, settlement, durable });
    const done = tokens.filter((_, i) => !refused.includes(i)).map(({ id }) => id);
    if (call.do === 'ack') history.acked(done, durable, epoch);
    return {};
  }
}
