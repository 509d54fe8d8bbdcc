import { setTimeout as sleep } from 'node:timers/promises';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import type { Client, Endpoint, Protocol } from '../../../support/uniform-clients/client.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';
import { mqtt } from '../../../support/uniform-clients/mqtt.ts';
import { native } from '../../../support/uniform-clients/native.ts';
import { pubSub } from '../../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../../support/uniform-clients/service-bus.ts';
import { sqs } from '../../../support/uniform-clients/sqs.ts';
import { History } from '../../../support/history/history.ts';
import { eventually } from './target.ts';

const PROTOCOLS: readonly Protocol[] = [sqs, pubSub, amqp, kafka, mqtt, serviceBus, native];
const PAUSE_MS = 500;
const LEASE_MS = 10_000;
/** A client leaves a connection that is silent for this long, as it is when its pod's network has gone. */
const SILENCE_MS = 15_000;
const PROGRESS = 3;

type Work = (client: Client, isWanted: () => boolean) => Promise<void>;

/** One protocol's queue. Its clients connect again after any error, as an application's do. */
class Flow {
  readonly protocol: Protocol;
  readonly history: History;
  lastError: unknown;
  #position = 0;

  constructor(protocol: Protocol, name: string) {
    this.protocol = protocol;
    this.history = new History(`${name}-${protocol.name.toLowerCase().replaceAll(/\W+/g, '-')}`);
  }

  readonly create: Work = (client) => client.create(this.history.name, { leaseMs: LEASE_MS });

  readonly send: Work = async (client, isWanted) => {
    const { history } = this;
    while (isWanted()) {
      const number = history.send();
      try {
        await client.send(history.name, [{ body: history.bodyOf(number) }]);
      } catch (error) {
        history.abandon(number);
        throw error;
      }
      history.confirm(number);
      await sleep(PAUSE_MS);
    }
  };

  readonly receive: Work = async (client, isWanted) => {
    const consumer = await client.consume(this.history.name, { from: this.#position });
    while (isWanted()) {
      const deliveries = await consumer.take(10, 2 * PAUSE_MS);
      for (const { body, position = 0 } of deliveries) {
        this.history.acking(this.history.deliver({ body }));
        if (this.protocol.guarantees.isLog) this.#position = position + 1;
      }
      if (deliveries.length > 0) await consumer.ack(deliveries);
      if (deliveries.length < 10) await sleep(PAUSE_MS);
    }
  };

  /** Repeats the work until it ends without an error, or `stop` is aborted. */
  async run(endpoint: Endpoint, work: Work, stop: AbortSignal): Promise<void> {
    while (!stop.aborted) {
      const attempt = new AbortController();
      const silence = setTimeout(() => attempt.abort(), SILENCE_MS);
      try {
        const client = await this.protocol.connect(endpoint, attempt.signal);
        await work(client, () => {
          silence.refresh();
          return !stop.aborted;
        });
        await client.close();
        return;
      } catch (error) {
        this.lastError = error;
      } finally {
        clearTimeout(silence);
        attempt.abort();
      }
      await sleep(2 * PAUSE_MS);
    }
  }
}

/** Sends and receives on seven protocols, and knows which confirmed messages have not arrived. Repeats are allowed. */
export class Ledger {
  readonly #flows: readonly Flow[];
  #stop = new AbortController();
  #running: Promise<void>[] = [];

  constructor(name: string) {
    this.#flows = PROTOCOLS.map((protocol) => new Flow(protocol, name));
  }

  /** Creates the queues, and sends until `stop`. Nothing is received before `receive`. */
  async send(endpoint: Endpoint): Promise<void> {
    let created = 0;
    const { signal } = this.#stop;
    for (const flow of this.#flows)
      this.#running.push(
        flow.run(endpoint, flow.create, signal).then(() => {
          created++;
          return flow.run(endpoint, flow.send, signal);
        }),
      );
    await this.#until('the queues', () => created === this.#flows.length);
    await this.#sent();
  }

  receive(endpoint: Endpoint): void {
    for (const flow of this.#flows) this.#running.push(flow.run(endpoint, flow.receive, this.#stop.signal));
  }

  /** Waits for further sends, and until every message that was confirmed by then has arrived. */
  async expectProgress(): Promise<void> {
    await this.#sent();
    await this.expectArrival();
  }

  async expectArrival(): Promise<void> {
    for (const { history } of this.#flows) {
      const owed = new Set(history.missing);
      await this.#until(history.name, () => !history.missing.some((number) => owed.has(number)));
      history.check();
    }
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#running.splice(0));
    this.#stop = new AbortController();
  }

  async #sent(): Promise<void> {
    const goals = this.#flows.map(({ history }) => history.counts.confirmed + PROGRESS);
    await this.#until('sends', () =>
      this.#flows.every(({ history }, i) => history.counts.confirmed >= goals[i]!),
    );
  }

  async #until(what: string, isDone: () => boolean): Promise<void> {
    await eventually(what, isDone).catch((error: unknown) => {
      const lines = this.#flows.map(
        ({ history, lastError }) =>
          `${history.name}: ${history.loss ?? 'nothing is missing'}. ${String(lastError)}`,
      );
      throw new Error([String(error), ...lines].join('\n'));
    });
  }
}

/** Shows that each protocol can send and receive through the endpoint. */
export async function expectEveryProtocol(name: string, endpoint: Endpoint): Promise<void> {
  const ledger = new Ledger(name);
  try {
    await ledger.send(endpoint);
    ledger.receive(endpoint);
    await ledger.expectArrival();
  } finally {
    await ledger.stop();
  }
}
