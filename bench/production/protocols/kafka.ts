import { buildBatch } from '../../../src/connectors/kafka/wire/batch/build.ts';
import { readBatchHeader, splitBatches } from '../../../src/connectors/kafka/wire/batch/header.ts';
import { KafkaWireClient } from '../../../test/support/protocol-helpers/kafka-wire.ts';
import { BODY_BYTES, bodyText, readSequence, writeSequence } from '../../client/body.ts';
import { openSocket } from '../../client/socket.ts';
import { expect, sleep } from '../../load/job.ts';
import { repeatUntilClosed, USER, WAIT_SECONDS, type Endpoint, type Protocol } from '../shape.ts';

const TIMEOUT_MS = 60_000;
const LEADER_POLL_MS = 100;
const FETCH = { maxWaitMs: WAIT_SECONDS * 1000, minBytes: 1, maxBytes: 1 << 20 };
const LATEST = -1;
/** A batch of one record ends with the value, and a byte for the number of headers. */
const VALUE_FROM_END = BODY_BYTES + 1;

async function open({ port, tls }: Endpoint): Promise<KafkaWireClient> {
  const client = new KafkaWireClient(await openSocket(port, undefined, tls));
  await client.call('SaslHandshake', 1, { mechanism: 'PLAIN' });
  const login = await client.call('SaslAuthenticate', 2, {
    authBytes: Buffer.from(`\0${USER.name}\0${USER.password}`),
  });
  expect(login.errorCode === 0, 'a login failed', login);
  return client;
}

/** Undefined while the partition has no leader. */
async function endOffset(client: KafkaWireClient, name: string): Promise<number | undefined> {
  const partitions = [{ partitionIndex: 0, timestamp: LATEST }];
  const { topics } = await client.call('ListOffsets', 6, { replicaId: -1, topics: [{ name, partitions }] });
  const partition = topics[0]?.partitions[0];
  return partition?.errorCode === 0 ? partition.offset : undefined;
}

/** Topics of one partition, batches of one record with `acks=all`, and consumers without a group. */
export const kafka: Protocol = {
  async create(endpoint, names) {
    const client = await open(endpoint);
    const wanted = names.map((name) => ({ name, numPartitions: 1, replicationFactor: 1 }));
    const { topics } = await client.call('CreateTopics', 7, { topics: wanted, timeoutMs: TIMEOUT_MS });
    const refused = topics.find(({ errorCode }) => errorCode !== 0);
    expect(refused === undefined, 'a topic was refused', refused);
    const end = performance.now() + TIMEOUT_MS;
    for (const name of names) {
      while ((await endOffset(client, name)) === undefined) {
        expect(performance.now() < end, `the topic ${name} has no leader`);
        await sleep(LEADER_POLL_MS);
      }
    }
    await client.close();
  },

  async publisher(endpoint, name) {
    const client = await open(endpoint);
    const value = Buffer.from(bodyText());
    return {
      publish: async (sequence) => {
        writeSequence(value, 0, sequence);
        const records = buildBatch([{ value, timestamp: Date.now() }]);
        const topicData = [{ name, partitionData: [{ index: 0, records }] }];
        const { responses } = await client.call('Produce', 8, { acks: -1, timeoutMs: TIMEOUT_MS, topicData });
        expect(responses[0]?.partitionResponses[0]?.errorCode === 0, 'a batch was refused', responses);
      },
      close: () => client.close(),
    };
  },

  async consumer(endpoint, name, receiver) {
    const client = await open(endpoint);
    const start = await endOffset(client, name);
    expect(start !== undefined, `the topic ${name} has no leader`);
    let fetchOffset = start;
    return repeatUntilClosed(client, receiver, async () => {
      const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: FETCH.maxBytes }];
      const { responses } = await client.call('Fetch', 11, {
        ...FETCH,
        topics: [{ topic: name, partitions }],
      });
      const fetched = responses[0]?.partitions[0];
      expect(fetched?.errorCode === 0, 'a fetch failed', fetched);
      for (const batch of [fetched.records].flat().flatMap(splitBatches)) {
        receiver.receive(readSequence(batch, batch.length - VALUE_FROM_END));
        fetchOffset = readBatchHeader(batch).baseOffset + 1;
      }
    });
  },
};
