/* Idempotent and transactional producers write to one topic, and a group reads it. */
import { randomFrom } from '../../support/harness/random.ts';
import type { Actors } from '../ledgers/actors.ts';
import type { Ledger } from '../ledgers/ledger.ts';
import { Books, Register, type Entry, type Read } from './books.ts';
import { groupConsumer } from './consumers.ts';
import { idempotentProducer, transactionalProducer, type ActorParts } from './producers.ts';
import { PARTITIONS, Topic, TOPIC } from './topic.ts';

/** Of the two clients of each kind, one follows Metadata and the other stays with any node. */
const WAYS = ['direct', 'pinned'] as const;

export async function kafkaLedger(actors: Actors, seed: number): Promise<Ledger> {
  const books = new Books();
  const registers = PARTITIONS.map((partition) => new Register(`the offset of partition ${partition}`));
  let logs: Read[] | undefined;
  let clients = 0;
  const isGroupBehind = (): boolean => !logs?.every(({ to }, i) => registers[i]!.confirmed >= to);
  await new Topic(actors).run((client) => client.create(TOPIC, { partitions: PARTITIONS.length }));
  for (const way of WAYS) {
    const start = (
      name: string,
      create: (parts: ActorParts) => () => Promise<void>,
      hasWork?: () => boolean,
    ): void => {
      const topic = new Topic(actors, clients++, way === 'pinned');
      actors.start(name, create({ name, topic, books, random: randomFrom(seed * 10 + clients) }), hasWork);
    };
    start(`producer-idempotent-${way}`, idempotentProducer);
    start(`producer-transactional-${way}`, transactionalProducer);
    start(`consumer-${way}`, (parts) => groupConsumer(parts, registers), isGroupBehind);
  }
  return {
    summary: () => `${books.records.all.length} Kafka records, ${books.reads.length} reads`,
    async finish() {
      await actors.finish('producer');
      logs = await readLogs(actors);
      await actors.until('the group to catch up', () => !isGroupBehind());
      return [...books.readProblems(logs)];
    },
    async audit(readers, asOf) {
      // Starting the producers again ends the transactions that were open in a backup.
      for (const way of WAYS) await new Topic(readers).initProducer(`producer-transactional-${way}`);
      return [...books.recordProblems(await readLogs(readers), asOf)];
    },
  };
}

/** Reads each partition up to its end, which means that it waits for open transactions. */
function readLogs(readers: Actors): Promise<Read[]> {
  const readLog = async (partition: number): Promise<Read> => {
    const topic = new Topic(readers);
    const log = { partition, from: 0, to: 0, entries: [] as Entry[] };
    return readers.until(`the end of partition ${partition}`, async () => {
      const { entries, to, isAtEnd } = await topic.read(partition, log.to);
      log.entries.push(...entries);
      log.to = to;
      return isAtEnd && log;
    });
  };
  return Promise.all(PARTITIONS.map(readLog));
}
