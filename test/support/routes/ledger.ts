import { randomUUID } from 'node:crypto';
import { expect } from 'vitest';
import type { RunningBroker } from '../../../src/app/index.js';
import { channelName } from '../../../src/core/channel-name.js';
import { AdminApi, pathOf } from '../clients/admin-api.js';

const KEYS = ['a', 'b', 'c'];

/** A source of each sort: a queue, a topic that needs a tap, and a log with partitions. */
const SOURCES = [
  { kind: 'sqs-queue', definition: { name: 'in.fifo' }, from: 'sqs.in.fifo', to: 'from-queue' },
  { kind: 'pubsub-topic', definition: { name: 'events' }, from: 'gcp.events', to: 'from-topic' },
  { kind: 'kafka-topic', definition: { name: 'in', partitions: 3 }, from: 'kafka.in', to: 'from-log' },
] as const;

type Reachable = Pick<RunningBroker, 'address'>;

const apiOf = (broker: Reachable): AdminApi => new AdminApi(broker as RunningBroker);

/** Sends numbered messages through three routes, and checks that every confirmed one arrives once, in the order of its key. */
export class RouteLedger {
  readonly #confirmed = new Map<string, number>();

  get confirmed(): number {
    return [...this.#confirmed.values()].reduce((sum, count) => sum + count, 0);
  }

  /** Takes over what another ledger has sent so far. */
  copy(other: RouteLedger): this {
    for (const [lane, count] of other.#confirmed) this.#confirmed.set(lane, count);
    return this;
  }

  async createRoutes(broker: Reachable): Promise<void> {
    for (const { kind, definition, from, to } of SOURCES) {
      await apiOf(broker).create(kind, definition);
      await apiOf(broker).create('route', { name: to, from, to });
    }
  }

  async createTargets(broker: Reachable): Promise<void> {
    await Promise.all(SOURCES.map(({ to: name }) => apiOf(broker).create('native-queue', { name })));
  }

  async deleteRoutes(broker: Reachable): Promise<void> {
    for (const { to } of SOURCES) await apiOf(broker).call('DELETE', pathOf('route', to));
  }

  /** Sends up to `count` messages for each source and key. Resolves when all senders have finished or failed. */
  send(broker: Reachable, count: number): Promise<PromiseSettledResult<void>[]> {
    const senders = SOURCES.flatMap(({ kind, definition, to }) =>
      KEYS.map(async (key) => {
        for (let i = 0; i < count; i++) {
          const number = this.#confirmed.get(`${to} ${key}`) ?? 0;
          await apiOf(broker).call('POST', `${pathOf(kind, definition.name)}/publish`, {
            body: String(number),
            attributes: { send: randomUUID() },
            ...(kind === 'kafka-topic' ? { properties: { key } } : { groupId: key }),
            ...(kind === 'sqs-queue' && { deduplicationId: `${key}${number}` }),
          });
          this.#confirmed.set(`${to} ${key}`, number + 1);
        }
      }),
    );
    return Promise.allSettled(senders);
  }

  /** No send may arrive twice, or before the earlier ones of its key. A number repeats if its sender got no answer and tried again. */
  async expectAll({ broker }: RunningBroker): Promise<void> {
    const arrived = new Map<string, number>();
    const early: string[] = [];
    const sends: (string | undefined)[] = [];
    const missing = async (): Promise<readonly string[]> => {
      for (const { to } of SOURCES) {
        const request = {
          channel: channelName(to),
          max: 500,
          waitMs: 0,
          dispatchMode: { kind: 'auto' },
        } as const;
        for (const { message } of await broker.receive(request)) {
          const [lane, number] = [
            `${to} ${message.tags.get('polymq-key')}`,
            Number(Buffer.from(message.body)),
          ];
          sends.push(message.tags.get('send'));
          const next = arrived.get(lane) ?? 0;
          if (number > next) early.push(`${lane} ${number}`);
          arrived.set(lane, Math.max(next, number + 1));
        }
      }
      return [...this.#confirmed].flatMap(([lane, count]) =>
        (arrived.get(lane) ?? 0) < count ? [lane] : [],
      );
    };
    await expect.poll(missing, { timeout: 60_000, interval: 20 }).toEqual([]);
    expect(sends.length - new Set(sends).size, 'repeated messages').toBe(0);
    expect(early).toEqual([]);
    expect(arrived.size).toBe(SOURCES.length * KEYS.length);
  }
}
