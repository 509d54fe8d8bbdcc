/* One message under one limit. A way ends its first or its last delivery, and the trial counts the deliveries that it has left. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { BrokerNode } from '../../support/deployments/deployment.ts';
import { Patience, until } from '../../support/harness/patience.ts';
import type { Limit, OpenOptions, Receiver } from './limits.ts';

const POLL_MS = 200;
/** A single node's clock is moved past a lease. A cluster has no test clock, so its leases end in real time. */
export const LEASE_MS = { alone: 240_000, cluster: 15_000 };
const IDLE_ROUND_MS = 1_000;
const ARRIVAL_MS_MAX = 120_000;
const COUNTING_MS_MAX = 90_000;
/** Pub/Sub's SDK and Service Bus's have short time limits, which a busier test process would miss. */
const AT_ONCE = 8;

let trials = 0;

export class Trial {
  readonly name = `trial-${++trials}`;
  readonly limit: Limit;
  readonly delivery: 'first' | 'last';
  /** How often the message came after the way had ended its lease. */
  left = 0;
  error: unknown;
  /** The one that `open` has returned last. */
  receiver!: Receiver;
  readonly #receivers: Receiver[] = [];

  constructor(limit: Limit, delivery: Trial['delivery']) {
    this.limit = limit;
    this.delivery = delivery;
  }

  /** The deliveries that must fail before the one that the way ends. */
  get before(): number {
    return this.delivery === 'first' ? 0 : this.limit.deliveries - 1;
  }

  async open(node: BrokerNode, options: OpenOptions = {}): Promise<Receiver> {
    this.receiver = await this.limit.open(node, this.name, options);
    this.#receivers.push(this.receiver);
    return this.receiver;
  }

  async hold(node: BrokerNode, options?: OpenOptions): Promise<Receiver> {
    const receiver = await this.open(node, options);
    await this.take(receiver);
    return receiver;
  }

  /** Waits for the message, which is ready or soon will be. */
  async take(receiver: Receiver): Promise<true> {
    const { name, pollMs = POLL_MS } = this.limit;
    // `until` counts at most a second of a long poll.
    const endsAt = performance.now() + ARRIVAL_MS_MAX;
    return until<true>(`the message of ${name}`, () => {
      if (performance.now() > endsAt) throw new Error(`The message of ${name} has not arrived`);
      return receiver.take(pollMs);
    });
  }

  async failDeliveries(node: BrokerNode, count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      const receiver = await this.hold(node);
      await receiver.fail();
      await receiver.close();
    }
  }

  cut(): void {
    for (const receiver of this.#receivers.splice(0)) receiver.cut();
  }
}

/** Takes a step in every trial that has not failed. */
export async function each(all: readonly Trial[], step: (trial: Trial) => Promise<unknown>): Promise<void> {
  const waiting = all.filter(({ error }) => error === undefined).values();
  const work = async (): Promise<void> => {
    for (const trial of waiting) await step(trial).catch((error: unknown) => (trial.error = error));
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
}

export async function post(node: BrokerNode, path: string, body: object): Promise<unknown> {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(node.apiUrl + path, { method: 'POST', headers, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`POST ${path}: ${response.status} ${await response.text()}`);
  return response.json();
}

/** Fails each message until its limit removes it. The clock moves between the rounds, when no receiver of this function holds anything. */
export async function countLeft(
  all: readonly Trial[],
  node: BrokerNode,
  hasTestClock: boolean,
): Promise<void> {
  const open = new Set(all.filter(({ error }) => error === undefined));
  for (const patience = new Patience(COUNTING_MS_MAX); open.size > 0 && !patience.isOver;) {
    if (hasTestClock) await post(node, '/api/v1/test/clock', { advanceMs: LEASE_MS.alone + 1_000 });
    const active: Trial[] = [];
    await each([...open], async (trial) => {
      const state = await trial.limit.stateOf(node, trial.name);
      if (state === 'gone') open.delete(trial);
      if (state === 'gone' || state === 'held') return;
      // A session cannot be accepted until its former lock has ended.
      const receiver = await trial.open(node).catch(unlessSessionIsLocked);
      if (receiver === undefined) return;
      // A receiver that closed while the message is on its way would use up a delivery.
      if (await (state === 'ready' ? trial.take(receiver) : receiver.take(POLL_MS))) {
        active.push(trial);
        if (++trial.left > trial.limit.deliveries) throw new Error('The limit does not end the deliveries');
        await receiver.fail();
      }
      await receiver.close();
    });
    for (const trial of open) if (trial.error !== undefined) open.delete(trial);
    if (active.length === 0 && open.size > 0) await sleep(IDLE_ROUND_MS);
  }
  for (const trial of open) trial.error = new Error('The message is neither delivered nor removed');
}

function unlessSessionIsLocked(error: unknown): undefined {
  if ((error as { code?: string }).code !== 'SessionCannotBeLocked') throw error;
}
