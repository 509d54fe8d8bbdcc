import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { buildBatch } from '../../../../src/connectors/kafka/wire/batch/build.ts';
import { splitBatches } from '../../../../src/connectors/kafka/wire/batch/header.ts';
import { readRecords } from '../../../../src/connectors/kafka/wire/batch/records.ts';
import {
  APIS,
  encodeRequest,
  encodeResponse,
  type Api,
} from '../../../../src/connectors/kafka/wire/codec.ts';
import { errorName } from '../../../../src/connectors/kafka/wire/errors.ts';
import { javaTool, startRealKafka, type RealKafka } from '../../../support/protocol-helpers/kafka-java.ts';
import { KafkaWireClient } from '../../../support/protocol-helpers/kafka-wire.ts';
import { javaWithKafka } from '../../../support/harness/foreign.ts';
import { randomFrom } from '../../../support/harness/random.ts';
import { INVALID_BATCH_BYTES_MAX, INVALID_BATCHES, sampleRecords } from '../../../support/kafka/batches.ts';
import { randomMessage } from '../../../support/kafka/random-message.ts';

const isMissing = javaWithKafka() === undefined;
const source = (name: string): string => join(import.meta.dirname, 'java', name);

describe.skipIf(isMissing)("Kafka's Java codec", () => {
  /** Kafka 4 no longer reads the versions up to these, by API key. */
  const LAST_REMOVED = {
    ...Object.fromEntries(
      [2, 9, 20, 27, 29, 30, 31, 32, 34, 35, 38, 39, 40, 41, 76, 77, 78, 79].map((key) => [key, 0]),
    ),
    ...{ 0: 2, 1: 3, 8: 1, 19: 1, 23: 1 },
  };

  it('reads every request and response that we write, and writes the same bytes', async () => {
    const random = randomFrom(1);
    const hex = (chunks: Uint8Array[]): string => Buffer.concat(chunks).toString('hex', 4);
    const lines = Object.values<Api>(APIS).flatMap((api) =>
      Array.from({ length: (api.maxVersion + 1) * 3 }, (_, index) => {
        const version = index % (api.maxVersion + 1);
        const request = encodeRequest(api, version, 7, randomMessage(random, api.request, version), 'client');
        const response = encodeResponse(api, version, 7, randomMessage(random, api.response, version));
        return [
          `request ${api.key} ${version} ${hex(request)}`,
          `response ${api.key} ${version} ${hex(response)}`,
        ];
      }).flat(),
    );
    const { stdout, stderr } = await javaTool(source('Rewrite.java'), [], { input: lines.join('\n') });
    const answers = stdout.trim().split(/\r?\n/);
    expect(answers.length, stderr).toBe(lines.length);
    const removed = lines.filter((_, at) => answers[at] === 'removed').map((line) => line.split(' '));
    expect(Object.fromEntries(removed.map(([, key, version]) => [key, Number(version)]))).toEqual(
      LAST_REMOVED,
    );
    expect(
      lines.filter((line, at) => answers[at] !== 'removed' && line.split(' ')[3] !== answers[at]),
    ).toEqual([]);
  });

  it('still builds the recorded batches', async () => {
    const { stdout } = await javaTool(source('Batches.java'), []);
    const recorded = readFileSync(
      join(import.meta.dirname, '../../../support/kafka/java-batches.golden.json'),
      'utf8',
    );
    // The bytes of gzip depend on the Java runtime.
    expect({ ...JSON.parse(stdout), gzip: '' }).toEqual({ ...JSON.parse(recorded), gzip: '' });
  });
});

describe.skipIf(isMissing)('a real Kafka broker', () => {
  /** What Kafka answers where we differ on purpose (ADR-0050). */
  const DIFFERENCES: Readonly<Record<string, string>> = {
    'log-append time': 'NONE',
    'a wrong offset delta': 'NONE',
    'an unknown compression': 'UNKNOWN_SERVER_ERROR',
    'cut-off gzip': 'UNKNOWN_SERVER_ERROR',
  };
  let kafka: RealKafka | undefined;
  let client: KafkaWireClient;

  async function produce(name: string, records: Uint8Array): Promise<string> {
    const topicData = [{ name, partitionData: [{ index: 0, records }] }];
    const { responses } = await client.call('Produce', 11, { acks: -1, timeoutMs: 30_000, topicData });
    return errorName(responses[0]!.partitionResponses[0]!.errorCode);
  }

  beforeAll(async () => {
    kafka = await startRealKafka();
    client = await KafkaWireClient.connect(kafka.port);
    const configs = [
      { name: 'cleanup.policy', value: 'compact' },
      { name: 'max.message.bytes', value: String(INVALID_BATCH_BYTES_MAX) },
    ];
    const size = { numPartitions: 1, replicationFactor: 1 };
    const topics = [
      { name: 'strict', ...size, configs },
      { name: 'plain', ...size, configs: [{ name: 'retention.ms', value: '-1' }] },
    ];
    await client.call('CreateTopics', 7, { topics });
    for (const { name } of topics)
      await vi.waitUntil(
        async () => (await produce(name, INVALID_BATCHES['a wrong CRC']![0])) === 'CORRUPT_MESSAGE',
        60_000,
      );
  });

  afterAll(() => kafka?.stop());

  it('stores the batch that we build, and returns its records', async () => {
    expect(await produce('plain', buildBatch(sampleRecords(8)))).toBe('NONE');
    const topics = [{ topic: 'plain', partitions: [{ partitionMaxBytes: 2 ** 20 }] }];
    const [fetched, metadata] = await Promise.all([
      client.call('Fetch', 12, { topics, minBytes: 1, maxWaitMs: 30_000 }),
      client.call('Metadata', 12, { topics: null }),
    ]);
    const batches = splitBatches(fetched.responses[0]!.partitions[0]!.records);
    expect(batches.flatMap((batch) => [...readRecords(batch)])).toEqual(sampleRecords(8));
    expect(metadata.brokers).toMatchObject([{ host: '127.0.0.1', port: kafka?.port }]);
  });

  it.each(Object.entries(INVALID_BATCHES))(
    'answers a batch with %s as we do',
    async (name, [batch, error]) => {
      expect(await produce('strict', batch)).toBe(DIFFERENCES[name] ?? error);
    },
  );
});
