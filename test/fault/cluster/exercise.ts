import { SeededIds } from '../../../src/base/ids.js';
import { Patience, sleep } from '../exercise.js';
import { StallWatch } from '../stall-watch.js';
import { Violation } from '../track.js';
import { amqpWire } from './amqp-wire.js';
import { holdMs, schedule, type Fault } from './faults.js';
import { Lane } from './lane.js';
import { Machines, type Hosts } from './machines.js';
import { nativeWire } from './native-wire.js';
import { Network } from '../../rig/deployments/network.js';
import { pubsubWire } from './pubsub-wire.js';
import { setUpSeals } from './seals.js';
import { snsWire, sqsWire } from './sqs-wire.js';

export interface ClusterFaultOptions {
  readonly rounds: number;
  readonly seed: number;
  /** Defaults to the product's default. */
  readonly partitions?: number | undefined;
  /** The names of the faults, in order. If it is empty, all faults run in random order. */
  readonly faults?: readonly string[];
  /** After this many rounds, all messages are received and the queues must be empty. */
  readonly drainEvery?: number;
  /**
   * Each sender's pause. With the default, two cores are always busy, so the measured pauses come from the scheduler as
   * much as from the cluster.
   */
  readonly betweenSendsMs?: number | undefined;
  readonly log?: (line: string) => void;
}

const VISIBILITY_SECONDS = 10;
const DRAIN_EVERY = 10;
/** How many sends and receives of each protocol show that the cluster works. */
const FLOWING = 5;

/**
 * Runs three NATS servers and three nodes, each in its own network namespace. Clients of every protocol send and
 * consume through all nodes while machines crash, freeze and lose their network, one or two at a time. Throws at the
 * first violated guarantee, with the seed in the message.
 */
export async function runClusterFaults(options: ClusterFaultOptions): Promise<readonly string[]> {
  const { rounds, seed, faults = [], drainEvery = DRAIN_EVERY, log = () => undefined } = options;
  const machines = new Machines((names) => new Network(names), options.partitions);
  const random = new SeededIds(seed);
  const scheduled = schedule(faults, random);
  const lines: string[] = [];
  const say = (line: string): void => {
    lines.push(line);
    log(line);
  };
  const load = new Load(machines, options.betweenSendsMs);
  const summary = await load.run(`seed ${seed}`, async () => {
    for (let round = 1; round <= rounds; round++) {
      const fault = scheduled.next().value;
      load.where = `round ${round} of ${rounds}, ${fault.name}`;
      say(`${round} ${await load.round(fault.name, () => fault.aim(machines), holdMs(random))}`);
      if (round % drainEvery === 0 && round < rounds) await load.drainAndResume();
    }
  });
  say(summary);
  return lines;
}

/** Clients of every protocol, which send and consume through all nodes and check what they get. */
export class Load {
  readonly #machines: Machines<Hosts>;
  readonly #lanes: readonly Lane[];
  readonly #setUp: () => Promise<void>;
  /** The current phase, for error messages. */
  where = 'at the start';

  constructor(machines: Machines<Hosts>, betweenSendsMs: number | undefined) {
    this.#machines = machines;
    const wires = [
      sqsWire('cluster', VISIBILITY_SECONDS),
      sqsWire('cluster.fifo', VISIBILITY_SECONDS),
      snsWire(VISIBILITY_SECONDS),
      pubsubWire,
      amqpWire,
      nativeWire,
    ];
    const { hosts } = this.#machines;
    // Each protocol starts at a different node.
    this.#lanes = wires.map(
      (wire, i) => new Lane(wire, [...hosts.slice(i % 3), ...hosts.slice(0, i % 3)], betweenSendsMs),
    );
    this.#setUp = async () => {
      for (const setUp of [...wires.map((wire) => (host: string) => wire.setUp(host)), setUpSeals])
        await withRetries((tries) => setUp(hosts[tries % hosts.length] ?? ''));
    };
  }

  /** Starts the cluster, runs `rounds` under load, and checks that every confirmed message has arrived. Resolves with the counts. */
  async run(title: string, rounds: () => Promise<void>): Promise<string> {
    try {
      await this.#machines.start();
      await this.#setUp();
      await this.#send();
      await rounds();
      this.where = 'at the end';
      await this.#drain();
      return this.#lanes.map(({ summary }) => summary).join('; ');
    } catch (error) {
      const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
      throw new Error(`${title}, ${this.where}: ${text}\n${await this.#transcript()}`, { cause: error });
    } finally {
      await Promise.all(this.#lanes.map((lane) => lane.stop()));
      await this.#machines.stop();
    }
  }

  async drainAndResume(): Promise<void> {
    await this.#drain();
    await this.#send();
  }

  #send(): Promise<void> {
    for (const lane of this.#lanes) lane.start();
    return this.#flow();
  }

  async #transcript(): Promise<string> {
    const troubles = this.#lanes.map(
      ({ name, retried }) =>
        `${name}: ${[...retried].map(([text, count]) => `${count} × ${text}`).join('; ')}`,
    );
    return `${troubles.join('\n')}\n${this.#machines.transcript}\n${await this.#machines.replicas}`;
  }

  /** Causes a fault for `ms`, and waits until the cluster has recovered. Resolves with the pauses that clients saw. */
  async round(name: string, aim: () => ReturnType<Fault['aim']>, ms: number): Promise<string> {
    const stalls = new StallWatch();
    for (const lane of this.#lanes) lane.resetPauses();
    const strike = await aim();
    const struckAt = performance.now();
    const undo = await strike();
    await sleep(ms);
    await undo();
    await this.#flow();
    const pauses = this.#lanes.map(({ name, pauses: { sends, receives } }) => {
      return `${name} ${sends.toFixed(0)}/${receives.toFixed(0)}`;
    });
    const electedMs = Math.max(...this.#machines.servers.map(({ electedAt }) => electedAt)) - struckAt;
    const elected = electedMs > 0 ? `; NATS chose its last leader after ${electedMs.toFixed(0)} ms` : '';
    await this.#machines.settled();
    for (const lane of this.#lanes) lane.check();
    const noted = this.#machines.notedSince(struckAt).map((note) => `; ${note}`);
    const { totalMs } = stalls;
    stalls.stop();
    const stalled = totalMs === 0 ? '' : `; this process stood still for ${totalMs.toFixed(0)} ms`;
    return `${name} for ${ms} ms${stalled}${elected}${noted.join('')}; longest pause of sends/receives in ms: ${pauses.join(', ')}`;
  }

  async #flow(): Promise<void> {
    await Promise.all(this.#lanes.map((lane) => lane.flows(FLOWING)));
    const { crashed } = this.#machines;
    if (crashed !== undefined) throw new Violation(crashed);
  }

  /** Checks that every confirmed message arrives and that the queues end up empty. */
  async #drain(): Promise<void> {
    await Promise.all(this.#lanes.map((lane) => lane.drain()));
    const channels = this.#lanes.map(({ channel }) => channel);
    const patience = new Patience();
    for (;;) {
      for (const lane of this.#lanes) lane.check();
      const queues = await this.#machines.queues();
      const ours = queues.filter(({ channel }) => channels.includes(channel));
      if (ours.length !== channels.length) throw new Error(`the queues are ${JSON.stringify(queues)}`);
      const left = ours.filter(({ ready, delayed, inFlight }) => ready + delayed + inFlight > 0);
      if (left.length === 0) return;
      if (patience.isOver) throw new Violation(`queues do not run empty: ${JSON.stringify(left)}`);
      await sleep(100);
    }
  }
}

/** Retries, because on a busy machine the leader may change even before any fault is injected. */
async function withRetries(work: (tries: number) => Promise<void>): Promise<void> {
  const patience = new Patience();
  for (let tries = 0; ; tries++) {
    try {
      await work(tries);
      return;
    } catch (error) {
      if (patience.isOver) throw error;
      await sleep(100);
    }
  }
}
