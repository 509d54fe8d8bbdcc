// Producers and consumers work without a pause while brokers fail, and `problemsIn` then checks what they have seen.
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { spawnBroker, type BrokerProcess } from '../../support/broker/process.js';
import { startNats } from '../../support/cluster/nats-server.js';
import { temporaryFolder } from '../../support/harness/folder.js';
import { randomFrom } from '../../support/harness/random.js';
import { backUp } from './backup.js';
import { Client, PARTITIONS, type Network } from './client.js';
import { groupConsumer, readAll } from './consumers.js';
import { problemsIn, Register, type History } from './history.js';
import { idempotentProducer, transactionalProducer, type Actor, type ActorParts } from './producers.js';

/** A frozen node is stopped with SIGSTOP until the others have taken over, so that it wakes up as a fenced leader. */
export const CLUSTER_FAULTS = [
  'kill-controller',
  'kill-other',
  'freeze-controller',
  'freeze-other',
  'stop-controller',
] as const;
export type Fault = (typeof CLUSTER_FAULTS)[number];

export interface LedgerOptions {
  /** The partitions of a cluster of three nodes. Undefined: one node with a disk. */
  readonly natsPartitions?: number | undefined;
  readonly faults: readonly Fault[];
  readonly seed: number;
  readonly log?: (line: string) => void;
}

/** The rounds that every client must complete between two faults. */
const STEPS = 3;
const PROGRESS_MS_MAX = 90_000;

export async function runLedger(options: LedgerOptions): Promise<{ problems: string[]; summary: string }> {
  const { natsPartitions, faults, seed, log } = options;
  const folder = temporaryFolder();
  const nats = natsPartitions === undefined ? undefined : await startNats();
  const environment = {
    CONNECTORS_KAFKA_ENABLE: 'true',
    CONNECTORS_KAFKA_ADVERTISED_HOST: '127.0.0.1',
    CONNECTORS_KAFKA_NUM_PARTITIONS: String(PARTITIONS.length),
    CONNECTORS_KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0',
    ...(nats && {
      STORE_ENGINE: 'nats',
      NATS_URL: nats.url,
      NATS_REPLICAS: '1',
      NATS_PARTITIONS: String(natsPartitions),
    }),
  };
  const nodes: BrokerProcess[] = [];
  const started: BrokerProcess[] = [];
  const start = async (index: number): Promise<void> => {
    const line = natsPartitions === 1 && nodes.length > 0 ? 'standby' : 'ready';
    started.push(
      (nodes[index] = await spawnBroker({ folder: join(folder.path, 'store'), environment, args: [], line })),
    );
  };
  const over = new AbortController();
  const load = new Load({ seeds: () => nodes.map((node) => portOf(node)), signal: over.signal }, seed, over);
  try {
    await start(0);
    if (nats !== undefined) await Promise.all([start(1), start(2)]);
    load.start();
    await load.progress();
    const checkBackup = await backUp(load.history, () => portOf(nodes[0]!, 'api'), folder.path);
    for (const fault of faults) {
      await load.progress();
      const controller =
        nats === undefined ? 0 : await load.until(() => controllerAmong(nodes), 'a controller');
      const index = fault.endsWith('controller') ? controller : (controller + 1) % nodes.length;
      const victim = nodes[index]!;
      const isFrozen = fault.startsWith('freeze');
      if (isFrozen) process.kill(victim.pid, 'SIGSTOP');
      else await victim.kill(fault.startsWith('kill') ? 'SIGKILL' : 'SIGTERM');
      // The clients must go on without the node.
      if (nats !== undefined) await load.progress();
      if (isFrozen) process.kill(victim.pid, 'SIGCONT');
      else await start(index);
      log?.(`${fault}: ${load.summary}`);
    }
    await load.progress();
    const errors = started.flatMap(({ lines }) =>
      lines.filter(({ message }) => /^Internal error/.test(String(message))),
    );
    const problems = [...problemsIn(await load.finish()), ...errors.map((line) => JSON.stringify(line))];
    over.abort();
    problems.push(...(await checkBackup()));
    return { problems, summary: load.summary };
  } finally {
    over.abort();
    await Promise.all(started.map((node) => node.kill()));
    await load.stop();
    await nats?.stop();
    folder.remove();
  }
}

/** A node that was fenced starts again within its process, on other ports. */
function portOf(node: BrokerProcess, listener = 'kafka'): number {
  const all = node.lines.flatMap(
    ({ addresses }) => (addresses as Record<string, string> | undefined)?.[listener] ?? [],
  );
  return Number(all.at(-1)?.split(':').at(-1));
}

async function controllerAmong(nodes: readonly BrokerProcess[]): Promise<number | undefined> {
  for (const [index, node] of nodes.entries()) {
    const status = (await fetch(`http://127.0.0.1:${portOf(node, 'api')}/api/v1/cluster`)
      .then((response) => response.json())
      .catch(() => ({}))) as { node?: string; members?: { id: string; role: string }[] };
    if (status.members?.find(({ id }) => id === status.node)?.role === 'owner') return index;
  }
  return undefined;
}

interface Running extends Actor {
  readonly isProducer: boolean;
  steps: number;
  done?: Promise<void>;
}

/** Two clients of each kind. One follows Metadata, and the other uses any node, as a load balancer would make it. */
class Load {
  readonly history: History = { sent: [], reads: [], fetchedOffsets: [], logs: [] };
  readonly #registers = PARTITIONS.map((partition) => new Register(`the offset of partition ${partition}`));
  readonly #actors: Running[];
  readonly #reader: Client;
  readonly #over: AbortController;
  #isProducing = true;

  constructor(network: Network, seed: number, over: AbortController) {
    const consumer = (parts: ActorParts): Actor => groupConsumer(parts, this.#registers);
    const kinds = Object.entries({
      plain: idempotentProducer,
      transactional: transactionalProducer,
      consumer,
    });
    this.#actors = [...kinds, ...kinds].map(([kind, create], i) => {
      const random = randomFrom(seed * 10 + i);
      const choose =
        i < kinds.length ? undefined : (ports: readonly number[]) => ports[random.below(ports.length)]!;
      const parts = {
        name: `${kind}-${i}`,
        client: new Client({ ...network, choose }),
        history: this.history,
        random,
      };
      return { ...create(parts), isProducer: kind !== 'consumer', steps: 0 };
    });
    this.#reader = new Client(network);
    this.#over = over;
  }

  get summary(): string {
    const { sent, fetchedOffsets } = this.history;
    const outcomes = [...new Set(sent.map(({ transaction }) => transaction))].map((one) => one?.outcome);
    const count = (outcome: string): string =>
      `${outcomes.filter((one) => one === outcome).length} ${outcome}`;
    const retries = this.#actors.reduce((sum, { client }) => sum + client.retries, 0);
    const transactions = ['committed', 'aborted', 'unknown'].map(count).join(', ');
    return `${sent.length} records, transactions: ${transactions}, ${fetchedOffsets.length} offsets checked, ${retries} retries`;
  }

  start(): void {
    for (const actor of this.#actors)
      actor.done = this.#run(actor).catch((error: unknown) => this.#over.abort(error));
  }

  async #run(actor: Running): Promise<void> {
    while (this.#isProducing || !actor.isProducer) {
      await actor.step();
      actor.steps++;
    }
  }

  async progress(): Promise<void> {
    const goals = this.#actors.map(({ steps }) => steps + STEPS);
    await this.until(
      () => this.#actors.every(({ steps }, i) => steps >= goals[i]!) || undefined,
      'all clients to make progress',
    );
  }

  /** Rejects at once if a client has failed. */
  async until<T>(find: () => T | undefined | Promise<T | undefined>, what: string): Promise<T> {
    const deadline = performance.now() + PROGRESS_MS_MAX;
    while (performance.now() < deadline) {
      this.#over.signal.throwIfAborted();
      const found = await find();
      if (found !== undefined) return found;
      await setTimeout(10);
    }
    throw new Error(
      `Timed out waiting for ${what}. Their steps: ${this.#actors.map(({ steps }) => steps).join(', ')}`,
    );
  }

  /** Stops the producers, reads all partitions, and waits until the group has consumed them. */
  async finish(): Promise<History> {
    this.#isProducing = false;
    const stuck = globalThis.setTimeout(
      () => this.#over.abort(new Error('The clients did not finish')),
      2 * PROGRESS_MS_MAX,
    );
    this.#over.signal.addEventListener('abort', () => clearTimeout(stuck));
    await Promise.all(this.#actors.filter(({ isProducer }) => isProducer).flatMap(({ done }) => done ?? []));
    for (const partition of PARTITIONS) {
      const { entries, end } = await readAll(this.#reader, partition);
      this.history.logs.push(entries);
      await this.until(
        () => this.#registers[partition]!.confirmed >= end || undefined,
        'the group to catch up',
      );
    }
    return this.history;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#actors.flatMap(({ done }) => done ?? []));
    for (const { client } of [...this.#actors, { client: this.#reader }]) client.close();
  }
}
