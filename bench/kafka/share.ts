import { spawnSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { KafkaWireClient } from '../../test/support/protocol-helpers/kafka-wire.ts';
import { BODY_BYTES } from '../client/body.ts';
import type { Column } from '../harness/comparison.ts';
import { compareServers, contendersOf } from '../harness/contenders.ts';
import { FIGURES } from '../harness/figures.ts';
import type { BenchOptions } from '../harness/options.ts';
import { REPOSITORY } from '../harness/paths.ts';
import type { Measurement } from '../harness/report.ts';
import type { Run } from '../load/job.ts';
import { kafka } from '../server/kafka.ts';
import { polymqKafka } from '../server/polymq.ts';
import type { Server } from '../server/server.ts';
import { deleteTopic } from './light-client.ts';
import { consumeShared, produce, WARM_UP_SECONDS, withTools, type Load } from './tools.ts';

const MEMBERS = 8;
const LOAD: Load = { records: 400_000, recordBytes: BODY_BYTES, compression: 'none', partitions: 1 };
const RETRY_MS = 100;
const TRIES_MAX = 300;

/** Creates the share group of the topic's name at offset 0. Otherwise Kafka would assign the partition only with a member's second heartbeat. */
async function createGroup(port: number, topic: string): Promise<void> {
  const wire = await KafkaWireClient.connect(port);
  try {
    for (let tries = 0; tries < TRIES_MAX; tries++) {
      // This starts Kafka's coordinator.
      await wire.call('FindCoordinator', 3, { key: topic });
      const { errorCode, responses } = await wire.call('AlterShareGroupOffsets', 0, {
        groupId: topic,
        topics: [{ topicName: topic, partitions: [{ partitionIndex: 0, startOffset: 0 }] }],
      });
      if (errorCode === 0 && responses[0]?.partitions[0]?.errorCode === 0) return;
      await sleep(RETRY_MS);
    }
    throw new Error(`cannot create the share group ${topic}`);
  } finally {
    await wire.close();
  }
}

/** Compares the rate at which the members of a share group empty one partition. */
export function measureShareGroup(id: string, options: BenchOptions): Promise<Measurement> {
  const measure = `Kafka's share consumers, ${String(MEMBERS)} on one partition, 1 KiB`;
  const columns: Column[] = [
    { measure: `${measure}, ${FIGURES.cpu.title}`, phase: 0, figure: 'cpu', against: { kafka: undefined } },
    { measure: `${measure}, ${FIGURES.rate.title}`, phase: 0, figure: 'rate', against: { kafka: 1 } },
  ];
  const contenders = contendersOf(polymqKafka, [kafka], options);
  const records = Math.ceil(LOAD.records * options.scale);
  let turns = 0;
  return withTools((tools) => {
    const takeTurn = async (server: Server): Promise<Run> => {
      const topic = `turn-${String(turns++)}`;
      const port = server.ports['kafka'] ?? 0;
      await produce(tools, server, topic, { ...LOAD, records });
      await createGroup(port, topic);
      // Otherwise what Kafka has left unsynced would be written while the group reads.
      spawnSync('sync', ['--file-system', REPOSITORY]);
      const consumed = await consumeShared(tools, server, topic, { records, members: MEMBERS });
      await deleteTopic(port, topic);
      return { phases: [consumed] };
    };
    return compareServers(
      { id, columns, contenders, clientWarmUpSeconds: WARM_UP_SECONDS, takeTurn },
      options,
    );
  });
}
