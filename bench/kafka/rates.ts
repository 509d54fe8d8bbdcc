import { BODY_BYTES } from '../client/body.ts';
import type { Column } from '../harness/comparison.ts';
import { compareServers, contendersOf, wanted } from '../harness/contenders.ts';
import { FIGURES } from '../harness/figures.ts';
import type { BenchOptions } from '../harness/options.ts';
import { syncWorkFolders } from '../harness/paths.ts';
import type { Measurement } from '../harness/report.ts';
import type { Run } from '../load/job.ts';
import { securedPolymq } from '../production/polymq.ts';
import { PREFIX, USER } from '../production/shape.ts';
import { kafka, securedKafka } from '../server/kafka.ts';
import { polymqKafka } from '../server/polymq.ts';
import type { Contender, Server } from '../server/server.ts';
import { deleteTopic, kafkaPortOf } from './light-client.ts';
import { consume, produce, WARM_UP_SECONDS, withTools, type Load } from './tools.ts';

const kafkaSync: Contender = { ...kafka, name: 'kafka-sync' };

export interface Workload {
  readonly title: string;
  readonly load: Load;
  /** Default: both without TLS or logins. */
  readonly servers?: readonly [ours: Contender, peer: Contender];
  /** The targets for Polymq's rates divided by Kafka's. */
  readonly producedAtLeast?: number;
  readonly consumedAtLeast?: number;
  /** A further comparison, with a topic that Kafka syncs after every batch. It is slow, and so has fewer records. */
  readonly synced?: { readonly records: number; readonly producedAtLeast: number };
}

export const PLAIN: Workload = {
  title: '1 KiB',
  load: { records: 200_000, recordBytes: BODY_BYTES, compression: 'none' },
  producedAtLeast: 1,
  consumedAtLeast: 0.75,
  synced: { records: 50_000, producedAtLeast: 3 },
};

/** With TLS, Kafka cannot send its files straight from the page cache. */
export const WITH_TLS: Workload = {
  title: '1 KiB with TLS',
  load: PLAIN.load,
  servers: [securedPolymq('polymq', 0, false), securedKafka(USER, PREFIX)],
};

export const SMALL_LZ4: Workload = {
  title: '100 bytes with lz4',
  load: { records: 2_000_000, recordBytes: 100, compression: 'lz4' },
  producedAtLeast: 0.5,
  consumedAtLeast: 0.5,
};

/** Compares the rates of Kafka's own tools, and the CPU time that the servers need. */
export function measureRates(id: string, workload: Workload, options: BenchOptions): Promise<Measurement> {
  const { title, synced, producedAtLeast, consumedAtLeast } = workload;
  const [ours, peer] = workload.servers ?? [polymqKafka, kafka];
  const contenders = contendersOf(ours, [peer], options);
  if (synced !== undefined && wanted(kafka, options) && !options.headline) contenders.push(kafkaSync);
  const columnsOf = (tool: string, phase: number, against: Column['against']): Column[] => {
    const measure = `Kafka's ${tool}, ${title}`;
    return [
      { measure: `${measure}, ${FIGURES.cpu.title}`, phase, figure: 'cpu', against: { kafka: undefined } },
      { measure: `${measure}, ${FIGURES.rate.title}`, phase, figure: 'rate', against },
    ];
  };
  const columns = [
    ...columnsOf('producer', 0, { kafka: producedAtLeast, [kafkaSync.name]: synced?.producedAtLeast }),
    ...columnsOf('consumer', 1, { kafka: consumedAtLeast }),
  ];
  const loadOf = (contender: Contender): Load => {
    const own =
      contender === kafkaSync ? { records: synced!.records, topicSettings: { 'flush.messages': '1' } } : {};
    const load = { ...workload.load, ...own };
    return { ...load, records: Math.ceil(load.records * options.scale) };
  };
  let turns = 0;
  return withTools((tools) => {
    const takeTurn = async (server: Server, contender: Contender): Promise<Run> => {
      const topic = `${PREFIX}turn-${String(turns++)}`;
      const load = loadOf(contender);
      const produced = await produce(tools, server, topic, load);
      const consumed = await consume(tools, server, topic, { ...load, seconds: options.seconds });
      await deleteTopic(kafkaPortOf(server), topic);
      syncWorkFolders();
      return { phases: [produced, consumed] };
    };
    return compareServers(
      { id, columns, contenders, clientWarmUpSeconds: WARM_UP_SECONDS, takeTurn },
      options,
    );
  });
}
