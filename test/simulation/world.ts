import type { ChannelName } from '../../src/core/channel-name.ts';
import { BrokerError } from '../../src/core/errors.ts';
import type { OrderingSettings } from '../../src/core/queue-types.ts';
import { SimulatedNetwork } from '../support/simulated/bus.ts';
import { ProcessClock, type ClockFaults } from '../support/simulated/time.ts';
import { BaseWorld, type BaseWorldOptions } from './base-world.ts';
import type { Bug } from './bugs.ts';
import { SimulatedClient } from './client.ts';
import { Disasters, WALL_OFFSET_MS_MAX } from './disasters.ts';
import { History, Violation } from './history.ts';
import { FIFO, LAST, orderingOf, PLAIN } from './queues.ts';
import { checkPriorities, idOf, NodeProcess, type Serving } from './node.ts';

const CLIENTS = 3;
/** How long faults are injected, and how long the cluster may take to recover. */
const TROUBLE_MS = 3_000;
const SETTLING_MS = 500;
const CALM_MS = 20_000;
/** The message leases of departed clients have ended within this time. */
const LEASES_OVER_MS = 2 * WALL_OFFSET_MS_MAX + 3_000;
const EMPTY_PAUSE_MS = 200;

export interface WorldOptions extends BaseWorldOptions {
  readonly bug?: Bug | undefined;
}

/** A cluster with one partition, its clients, and the network between them. */
export class World extends BaseWorld<NodeProcess> {
  readonly bug: Bug | undefined;
  /** No planted bug concerns priorities, so their runs have none. */
  readonly ordering: OrderingSettings | undefined;
  readonly history = new History();
  readonly network = new SimulatedNetwork(this.time, this.random);
  readonly peerNames = Array.from({ length: CLIENTS }, (_, i) => `c${i}`);

  constructor(options: WorldOptions) {
    super(options, 1);
    this.bug = options.bug;
    this.ordering = options.bug === undefined ? orderingOf(options.seed) : undefined;
    for (const { log, checkpoints } of this.journals) {
      log.isUnfenced = options.bug === 'no-fencing';
      checkpoints.isUnfenced = options.bug === 'no-fencing-of-checkpoints';
    }
  }

  /** Runs the faults, the recovery and the final checks. Rejects with the first violation. */
  async run(): Promise<History> {
    this.machines.forEach((_, i) => this.start(i));
    for (const name of this.peerNames)
      new SimulatedClient(this, name, this.network.join(name, new ProcessClock(this.time)));
    const disasters = new Disasters(this);
    disasters.begin();
    await this.pass(() => this.time.now >= TROUBLE_MS);
    this.isEnding = true;
    disasters.end();
    const wellAt = this.time.now;
    await this.passMs(SETTLING_MS);
    await this.#awaitLeader(wellAt + CALM_MS);
    if (!(await this.#leaderWrites())) await this.#awaitLeader(this.time.now + CALM_MS);
    await this.#empty();
    return this.history;
  }

  #awaitLeader(time: number): Promise<void> {
    return this.pass(() => this.#leader() !== undefined || this.time.now > time);
  }

  /**
   * A leader that has written nothing does not know about a late fencing record. Makes it write, and returns false if
   * it turns out to be fenced.
   */
  async #leaderWrites(): Promise<boolean> {
    const serving = this.#leader();
    if (serving === undefined) return true;
    try {
      await this.finish(serving.broker.change([{ do: 'create-queue', channel: LAST, settings: {} }]));
      return true;
    } catch (error) {
      if (!(error instanceof BrokerError) || error.kind !== 'unavailable') throw error;
      await this.pass(() => this.#leader() !== serving);
      return false;
    }
  }

  protected newProcess(name: string, faults: ClockFaults): NodeProcess {
    return new NodeProcess(this, name, faults);
  }

  #leader(): Serving | undefined {
    for (const { process } of this.machines)
      if (process?.serving?.leadership.held === true) return process.serving;
    return undefined;
  }

  /** Drains all queues through the leader, and checks what they held. */
  async #empty(): Promise<void> {
    const endsAt = this.time.now + LEASES_OVER_MS;
    for (;;) {
      const serving = this.#leader();
      if (serving === undefined) throw new Violation('nobody serves although the faults have ended');
      for (const queue of [PLAIN, FIFO]) await this.#take(serving, queue);
      const found = serving.broker.stats().messages;
      if (found === 0) break;
      if (this.time.now > endsAt) throw new Violation(`${found} messages are there that nobody gets`);
      await this.passMs(EMPTY_PAUSE_MS);
    }
    for (const queue of [PLAIN, FIFO]) {
      const {
        ready = 0,
        delayed = 0,
        inFlight = 0,
        bytes = 0,
      } = this.#leader()?.broker.queueStats(queue) ?? {};
      if (ready + delayed + inFlight + bytes > 0)
        throw new Violation(`${queue} is empty and counts something`);
    }
    this.history.checkEnd();
  }

  async #take({ broker, epoch }: Serving, queue: ChannelName): Promise<void> {
    const request = { max: 10, waitMs: 0, dispatchMode: { kind: 'lease', leaseMs: 60_000 } } as const;
    for (;;) {
      const found = await this.finish(broker.receive({ ...request, channel: queue }));
      if (found.length === 0) return;
      checkPriorities(found, this.ordering);
      const ids = found.map(({ message }) => idOf(message));
      this.history.dispatched(ids, epoch);
      this.history.drained(ids);
      this.history.ackAsked(ids);
      await this.finish(broker.settle({ tokens: found, settlement: { kind: 'ack' }, durable: true }));
      this.history.acked(ids, true, epoch);
    }
  }

  protected check(): void {
    let holder: string | undefined;
    for (const { process } of this.machines) {
      if (process?.isPaused !== false || process.serving === undefined) continue;
      const { broker, leadership } = process.serving;
      if (!leadership.held) continue;
      if (holder !== undefined) throw new Violation(`${holder} and ${process.name} are both the leader`);
      holder = process.name;
      for (const queue of [PLAIN, FIFO]) {
        const stats = broker.queueStats(queue);
        if (stats === undefined) throw new Violation(`${queue} is gone`);
        this.history.checkStats(queue, stats);
      }
      this.history.checkCount(broker.stats().messages);
    }
  }
}
