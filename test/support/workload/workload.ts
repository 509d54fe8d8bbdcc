import type { Client, Protocol } from '../uniform-clients/client.ts';
import type { Deployment } from '../deployments/deployment.ts';
import type { Poll } from '../harness/patience.ts';
import { Flow, type FlowOptions } from './flow.ts';
import type { Reader } from './reader.ts';
import { Seals } from './seals.ts';
import { runWorker } from './worker.ts';

/** How many sends and deliveries of each protocol show that the deployment works. */
const PROGRESS = 5;

/** Clients of any protocols, which send and consume through all nodes of a deployment and check what they get. */
export class Workload {
  readonly flows: readonly Flow[];
  readonly #deployment: Deployment;
  readonly #seals: Seals;
  readonly #readers: readonly Reader[];
  /** The channels that consuming empties. */
  readonly #queues: readonly string[];

  constructor(deployment: Deployment, flows: readonly FlowOptions[]) {
    this.#deployment = deployment;
    this.#seals = new Seals(deployment);
    this.flows = flows.map((options, i) => new Flow(options, { deployment, seals: this.#seals }, i));
    this.#readers = this.flows.flatMap(({ readers }) => readers);
    this.#queues = this.flows
      .filter(({ options }) => !options.protocol.guarantees.isLog)
      .flatMap(({ readers }) => readers.map(({ channel }) => channel));
  }

  /** One line for each flow. */
  get summary(): string {
    return this.flows
      .map(
        ({ name, history: { counts }, troubles }) =>
          `${name}: ${counts.confirmed} confirmed, ${counts.redelivered} came again. ${String(troubles)}`,
      )
      .join('\n');
  }

  async create(): Promise<void> {
    for (const flow of this.flows) await this.run(flow.options.protocol, (client) => flow.create(client));
    if (!this.#deployment.isCluster) return;
    await this.#seals.create(this.#queues, (protocol, name) =>
      this.run(protocol, (client) => client.create(name)),
    );
  }

  /** Starts all senders, and waits for progress. The flows that are not `consumed` build a backlog. */
  async start(consumed = this.flows): Promise<void> {
    for (const flow of this.flows) {
      if (consumed.includes(flow)) flow.startReceiving();
      else await flow.stop();
      flow.startSending();
    }
    await this.progress();
  }

  /** Waits until every flow has sent more messages, and every running consumer has received more. */
  async progress(): Promise<void> {
    const goals = this.#readers.map((reader) => ({ reader, ...reader.history.counts }));
    for (const { reader, confirmed, received } of goals) {
      const { name, counts } = reader.history;
      await this.#until(`${name} to confirm sends`, () => counts.confirmed >= confirmed + PROGRESS);
      await this.#until(
        `${name} to deliver`,
        () => !reader.isRunning || counts.received >= received + PROGRESS,
      );
    }
  }

  /** Ends the sending, and checks that every confirmed message arrives and that the queues end up empty. */
  async drain(): Promise<void> {
    for (const flow of this.flows) {
      flow.endSending();
      flow.startReceiving();
    }
    for (const flow of this.flows) await this.#until(`the last send of ${flow.name}`, () => !flow.isSending);
    try {
      // A message may be on its way between partitions, where no queue counts it.
      await this.#until('all messages', () =>
        this.#readers.every(({ history }) => history.missing.length === 0),
      );
    } catch (error) {
      this.check();
      this.#conclude();
      throw error;
    }
    for (const channel of this.#queues)
      await this.#until(`${channel} to become empty`, () => this.#deployment.isEmpty(channel));
    this.#conclude();
  }

  /** Cuts all clients. Call it while a single process is down, so that the histories learn of its restart. */
  async stop(): Promise<void> {
    await Promise.all(this.flows.map((flow) => flow.stop()));
    if (!this.#deployment.isDown) return;
    // A process has one journal for all protocols.
    const durableUntil = Math.max(...this.#readers.map(({ history }) => history.durableUntil));
    for (const { history } of this.#readers) history.restarted(durableUntil);
  }

  /** Does some work with a client, and repeats it after retryable errors. */
  async run<C extends Client>(protocol: Protocol<C>, work: (client: C) => Promise<void>): Promise<void> {
    await runWorker(
      this.#deployment,
      protocol,
      ({ client }) => work(client),
      () => this.check(),
    );
  }

  check(): void {
    for (const flow of this.flows) flow.check();
  }

  /** The longest pauses of each flow's sends and receives since the last call. */
  takePauses(): { name: string; sendsMs: number; receivesMs: number }[] {
    return this.flows.map(({ name, history: { pauses } }) => ({
      name,
      sendsMs: pauses.sends.takeLongestMs(),
      receivesMs: pauses.receives.takeLongestMs(),
    }));
  }

  /** Adds to an error what the clients have retried and what the programs have printed. */
  async explain(where: string, error: unknown): Promise<Error> {
    const lines = [`${where}: ${String(error)}`, this.summary, await this.#deployment.describe()];
    return new Error(lines.join('\n'), { cause: error });
  }

  #conclude(): void {
    for (const { history } of this.#readers) history.emptied();
    this.check();
  }

  async #until(what: string, poll: Poll<boolean>): Promise<void> {
    await this.#deployment.until(what, () => {
      this.check();
      return poll();
    });
  }
}
