import { realTime, type Clock, type Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { MetricFamily } from '../../connectors/kit/connector.ts';
import { BrokerError } from '../../core/errors.ts';
import type { NodeBus } from '../../core/ports/node-bus.ts';
import { PROBLEMS } from '../services.ts';
import { WATCHED_CODES } from './codes.ts';
import type { Findings } from './findings.ts';
import { problemMetrics } from './metrics.ts';
import { NodeRounds, type NodeRoundParts } from './node-rounds.ts';
import { QueueRounds, type QueueRoundParts } from './queue-rounds.ts';
import { ReaderRounds, type ReaderRoundParts } from './reader-rounds.ts';
import type { Rounds } from './rounds.ts';
import { SubscriberRounds } from './subscriber-rounds.ts';

export const INTERVAL_MS = 10_000;
/** Most findings, and most resting subjects, that a node tells another. */
const ITEMS_PER_ANSWER_MAX = 10_000;
const NOTHING_FOUND: Findings = { findings: [], resting: [] };

export interface MonitorParts extends QueueRoundParts, ReaderRoundParts, NodeRoundParts {
  readonly broker: ReaderRoundParts['broker'] & NodeRoundParts['broker'];
  /** Message time. */
  readonly clock: Clock;
  readonly log: Log;
}

export interface ClusterFindings extends Findings {
  /** Nodes that have not answered. */
  readonly unreachableNodes: number;
}

/** Runs one sort of rounds, one at a time, and keeps the last result. */
class Sampler {
  latest = NOTHING_FOUND;
  readonly #rounds: Rounds;
  readonly #parts: MonitorParts;
  #running: Promise<void> | undefined;
  #startedAt = -Infinity;

  constructor(rounds: Rounds, parts: MonitorParts) {
    this.#rounds = rounds;
    this.#parts = parts;
  }

  /** Never rejects. */
  sample(): Promise<void> {
    return (this.#running ??= this.#run().finally(() => (this.#running = undefined)));
  }

  /** Takes a sample if message time has jumped since the last one. */
  async catchUp(): Promise<void> {
    const isStale = (): boolean => this.#parts.clock.now() - this.#startedAt > INTERVAL_MS;
    await this.#running;
    if (isStale()) await this.sample();
  }

  async #run(): Promise<void> {
    this.#startedAt = this.#parts.clock.now();
    this.latest = await this.#rounds.run(this.#startedAt).catch((error: unknown) => {
      if (BrokerError.from(error).kind === 'internal')
        this.#parts.log.error('Internal error while looking for problems', { error });
      return NOTHING_FOUND;
    });
  }
}

/** Looks for problems in the progress of this node's queues and readers, and collects the findings of all nodes. See docs/adr/0106. */
export class ProblemMonitor {
  readonly #parts: MonitorParts;
  readonly #bus: NodeBus;
  #samplers: readonly Sampler[] = [];
  #timer: Timer | undefined;

  constructor(parts: MonitorParts, bus: NodeBus) {
    this.#parts = parts;
    this.#bus = bus;
    this.clear();
    PROBLEMS.serve(bus, async () => {
      const { findings, resting } = await this.#own();
      return {
        findings: findings.slice(0, ITEMS_PER_ANSWER_MAX),
        resting: resting.slice(0, ITEMS_PER_ANSWER_MAX),
      };
    });
  }

  start(): void {
    this.#timer = realTime(this.#parts.clock).after(INTERVAL_MS, () => {
      // No client can answer during a jump of the clock.
      if (this.#parts.clock.jumpEnd === undefined)
        for (const sampler of this.#samplers) void sampler.sample();
      this.start();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** Forgets all samples. Readers have a sampler of their own, because their rounds may wait for other nodes. */
  clear(): void {
    const parts = this.#parts;
    const queues = new Sampler(new QueueRounds(parts), parts);
    this.#samplers = [
      queues,
      new Sampler(new SubscriberRounds(parts), parts),
      new Sampler(new ReaderRounds(parts), parts),
      new Sampler(new NodeRounds(parts), parts),
    ];
    // Drops count from this first round on.
    void queues.sample();
  }

  async ofCluster(): Promise<ClusterFindings> {
    const [own, { answers, unreachable }] = await Promise.all([this.#own(), PROBLEMS.askAll(this.#bus, {})]);
    const { findings, resting } = joined([own, ...answers.values()]);
    // A later release may know more codes.
    return {
      findings: findings.filter(({ code }) => WATCHED_CODES.includes(code)),
      resting,
      unreachableNodes: unreachable,
    };
  }

  async metrics(): Promise<readonly MetricFamily[]> {
    return problemMetrics((await this.#own()).findings);
  }

  /** A request waits for a round only where the test API can move the clock. */
  async #own(): Promise<Findings> {
    if (this.#parts.clock.real !== undefined) await Promise.all(this.#samplers.map((one) => one.catchUp()));
    return joined(this.#samplers.map(({ latest }) => latest));
  }
}

function joined(all: readonly Findings[]): Findings {
  return {
    findings: all.flatMap(({ findings }) => findings),
    resting: all.flatMap(({ resting }) => resting),
  };
}
