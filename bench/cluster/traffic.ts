import { setTimeout as sleep } from 'node:timers/promises';
import { Ledger } from '../client/ledger.ts';
import { sum } from '../harness/stats.ts';
import { leaderOf, statusOf, type Cluster, type ClusterNode } from './nodes.ts';

/** One queue or topic for each partition of a default cluster, except the controller. */
const LANES = 15;
/** Each queue has this many senders, and as many receivers, whatever the number of nodes. */
const CLIENTS = 3;
/** A lane's senders wait while this many of its messages are not received, so that no backlog grows. */
const AHEAD_MAX = 600;
const DRAIN_MS_MAX = 30_000;
const DRAIN_POLL_MS = 20;

/** Which nodes a queue's clients connect to. `any` takes them in turn, as a load balancer does. The others need knowledge that no real client has. */
export type Entry = 'any' | 'leader' | 'not-leader';

/** Creates a lane's queue or topic, and connects its clients. Returns their loops, which start once all lanes are connected. */
export type Protocol = (lane: Lane) => Promise<Loop[]>;
export type Loop = () => Promise<void>;

/** The traffic repeats one text, so with compression it would measure little else. */
export const UNCOMPRESSED = { NATS_COMPRESSION: 'false' };

let lanesCreated = 0;

/** One queue or topic with its clients. */
export class Lane {
  readonly name = `lane-${lanesCreated++}`;
  readonly ledger = new Ledger();
  readonly connections: { close(): unknown }[] = [];
  readonly cluster: Cluster;
  isSending = true;
  readonly #entry: Entry;
  readonly #waiting: (() => void)[] = [];

  constructor(cluster: Cluster, entry: Entry) {
    this.cluster = cluster;
    this.#entry = entry;
  }

  get hasRoom(): boolean {
    return this.isSending && this.ledger.sent - this.ledger.received < AHEAD_MAX;
  }

  /** Resolves at the next `wake`. */
  changed(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  wake(): void {
    while (this.#waiting.length > 0) this.#waiting.shift()?.();
  }

  /** The port for each pair of a sender and a receiver. */
  async ports(listener: string, channel: string): Promise<number[]> {
    const nodes: ClusterNode[] = [];
    for (const node of this.cluster.nodes) {
      const leads = async (): Promise<boolean> =>
        (await leaderOf(node, channel)) === (await statusOf(node)).node;
      if (this.#entry === 'any' || (await leads()) === (this.#entry === 'leader')) nodes.push(node);
    }
    return Array.from({ length: CLIENTS }, (_, at) => nodes[at % nodes.length]?.ports[listener] ?? 0);
  }
}

/** Sends and receives at full speed during `work`. Rejects if a client fails, or unless every message arrives exactly once. */
export async function withTraffic<T>(
  cluster: Cluster,
  { protocol, entry }: { protocol: Protocol; entry: Entry },
  work: (received: () => number) => Promise<T>,
): Promise<T> {
  const lanes = Array.from({ length: LANES }, () => new Lane(cluster, entry));
  try {
    const loops: Loop[] = [];
    for (const lane of lanes) loops.push(...(await protocol(lane)));
    const failures: unknown[] = [];
    for (const loop of loops) loop().catch((error: unknown) => failures.push(error));
    const result = await work(() => sum(lanes.map(({ ledger }) => ledger.received)));
    for (const lane of lanes) lane.isSending = false;
    const end = performance.now() + DRAIN_MS_MAX;
    while (failures.length === 0 && performance.now() < end && !lanes.every(({ ledger }) => ledger.complete))
      await sleep(DRAIN_POLL_MS);
    if (failures.length > 0) throw failures[0];
    for (const { name, ledger } of lanes) {
      const counts = ledger.counts();
      if (!ledger.complete || counts.duplicated + counts.foreign > 0)
        throw new Error(`The messages of ${name} did not arrive exactly once: ${JSON.stringify(counts)}`);
    }
    return result;
  } finally {
    for (const connection of lanes.flatMap(({ connections }) => connections)) connection.close();
  }
}
