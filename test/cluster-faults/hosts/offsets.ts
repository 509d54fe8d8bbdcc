import { setTimeout as sleep } from 'node:timers/promises';
import { kafka, type KafkaClient } from '../../support/uniform-clients/kafka.ts';
import type { Deployment } from '../../support/deployments/deployment.ts';
import { runWorker, Troubles, Worker, type Connection } from '../../support/workload/worker.ts';
import { Register } from '../../crash/kafka/books.ts';
import type { SideLoad } from './side-load.ts';

const TOPIC = 'offsets';
/** They commit once. There are enough of them to reach most partitions. */
const IDLE_GROUPS = 24;
const BUSY_GROUPS = 4;

/** A Kafka group without members, which commits rising offsets. */
class Group {
  readonly register: Register;
  readonly #id: string;
  #next: number;

  constructor(id: string, firstOffset: number) {
    this.#id = id;
    this.#next = firstOffset;
    this.register = new Register(`the offset of ${id}`);
  }

  async commit({ client: { cluster }, answered }: Connection<KafkaClient>): Promise<void> {
    const coordinator = await cluster.findNode(TOPIC, { group: this.#id });
    const offset = this.#next++;
    const confirm = this.register.committing(offset);
    const topics = [{ topic: TOPIC, partitions: [{ partition: 0, offset: String(offset) }] }];
    await cluster.lifetime.run(() =>
      coordinator.offsetCommit({ groupId: this.#id, groupGenerationId: -1, memberId: '', topics }),
    );
    confirm();
    answered();
  }

  async check({ client: { cluster }, answered }: Connection<KafkaClient>): Promise<void> {
    const coordinator = await cluster.findNode(TOPIC, { group: this.#id });
    const topics = [{ topic: TOPIC, partitions: [{ partition: 0, offset: '' }] }];
    await this.register.observe(async () => {
      const { responses } = await cluster.lifetime.run(() =>
        coordinator.offsetFetch({ groupId: this.#id, topics }),
      );
      return Number(responses[0]!.partitions[0]!.offset);
    });
    answered();
  }
}

/** Busy groups read their offset before each commit, and the offsets of idle groups are read after each round. */
export async function startOffsets(deployment: Deployment, pauseMs: number): Promise<SideLoad> {
  const groups = (name: string, length: number): Group[] =>
    Array.from({ length }, (_, i) => new Group(`${name}-${i}`, i));
  const idle = groups('idle', IDLE_GROUPS);
  const busy = groups('busy', BUSY_GROUPS);
  await runWorker(deployment, kafka, async (connection) => {
    await connection.client.create(TOPIC);
    for (const group of idle) await group.commit(connection);
  });
  const troubles = new Troubles();
  const workers = busy.map(
    (group, i) =>
      new Worker({ deployment, protocol: kafka, troubles }, i, async (connection) => {
        for (;;) {
          await group.check(connection);
          await group.commit(connection);
          await sleep(2 * pauseMs * Math.random());
        }
      }),
  );
  const check = async (): Promise<void> => {
    const before = busy.map(({ register }) => register.confirmed);
    await runWorker(deployment, kafka, async (connection) => {
      for (const group of idle) await group.check(connection);
    });
    await deployment.until('every busy group to commit', () => {
      if (troubles.failure !== undefined) throw troubles.failure;
      return busy.every(({ register }, i) => register.confirmed > before[i]!);
    });
  };
  return {
    check,
    async finish() {
      await check();
      const reached = busy.map(({ register }) => register.confirmed).join(', ');
      return `Kafka's offsets: ${IDLE_GROUPS} idle groups, and busy ones at ${reached}. ${String(troubles)}`;
    },
    stop: () => Promise.all(workers.map((worker) => worker.stop())),
  };
}
