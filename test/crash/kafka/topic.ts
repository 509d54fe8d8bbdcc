import type { KafkaTarget } from '../../support/uniform-clients/kafka-cluster.ts';
import { requestsTo, type Send } from '../../support/uniform-clients/kafka-requests.ts';
import { kafka, type KafkaClient } from '../../support/uniform-clients/kafka.ts';
import { Reconnecting, type Actors } from '../ledgers/actors.ts';
import type { Read } from './books.ts';

export const TOPIC = 'ledger';
export const PARTITIONS = [0, 1, 2, 3];

const FETCH_WAIT_MS = 20;

/** The ledger's topic, as one client reaches it through any number of failures. */
export class Topic extends Reconnecting<KafkaClient> {
  constructor(actors: Actors, firstNode = 0, isPinned = false) {
    super(
      actors,
      {
        ...kafka,
        connect: (node, signal) =>
          kafka.connect({ host: node.host, port: (name) => node.port(name), isPinned }, signal),
      },
      firstNode,
    );
  }

  at<T>(target: KafkaTarget, attempt: (send: Send) => Promise<T>): Promise<T> {
    return this.run(async (client) => attempt(await requestsTo(client, TOPIC, target)));
  }

  initProducer(transactionalId: string | null) {
    return this.at(transactionalId === null ? 'coordinator' : { transaction: transactionalId }, (send) =>
      send('InitProducerId', 4, { transactionalId, transactionTimeoutMs: 600_000 }),
    );
  }

  async fetchOffset(groupId: string, partition: number): Promise<number> {
    const request = {
      groupId,
      topics: [{ name: TOPIC, partitionIndexes: [partition] }],
      requireStable: true,
    };
    const { topics } = await this.at({ group: groupId }, (send) => send('OffsetFetch', 7, request));
    return topics[0]!.partitions[0]!.committedOffset;
  }

  async read(partition: number, from: number): Promise<Read & { readonly isAtEnd: boolean }> {
    const { deliveries, next, highWatermark } = await this.run(({ cluster }) =>
      cluster.fetch(TOPIC, partition, from, FETCH_WAIT_MS),
    );
    const entries = deliveries.map(({ position, body }) => ({ offset: position, body: String(body) }));
    return { partition, from, to: next, entries, isAtEnd: next === highWatermark };
  }
}
