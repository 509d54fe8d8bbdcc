import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { readBatchHeader, splitBatches } from '../../../../src/connectors/kafka/wire/batch/header.ts';
import { batchOf, fetchFrom, produce, wireOf } from '../../../clients/kafka/kafka-server.ts';
import { useServer } from '../../../support/broker/server.ts';
import type { KafkaWireClient } from '../../../support/protocol-helpers/kafka-wire.ts';
import { BUILD_ENVIRONMENT } from '../../../support/deploy-files/testing-examples.ts';
import { goWithModulesOf, javaWithKafka, pythonWithSdk } from '../../../support/harness/foreign.ts';
import { GO_PROGRAMS, KAFKA_JARS, PYTHON_SDKS } from '../../../support/harness/sdks.ts';

/*
 * Each client has a program that logs in with SCRAM, takes these steps and prints the records that it reads:
 * 1. An idempotent producer for each codec fills one partition of `codecs`.
 * 2. A group of each protocol reads them and commits.
 * 3. Three transactions write to `results`. The first is aborted, and a second producer fences the next. The last also commits
 *    the offsets of the group `copier`.
 * 4. The group `reader` reads the committed record of `results`.
 * 5. The share group `workers` acknowledges each record of `jobs` as its value says, and accepts the one that comes again.
 */
const run = promisify(execFile);
const TIMEOUT_MS = 300_000;
const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];
const RECORDS_PER_CODEC = 20;
const PARTITIONS = [...CODECS.keys()];
const GROUPS = { classic: 'classic', consumer: 'consumer', copier: 'classic' };
const JOBS = ['accept', 'release', 'reject'];
const GROUP_RESOURCE = 32;

const CLIENTS = [
  {
    name: 'the Java client',
    found: javaWithKafka(),
    cwd: KAFKA_JARS.project,
    args: ['--class-path', join(KAFKA_JARS.jars, '*'), 'Life.java'],
  },
  {
    name: 'librdkafka',
    found: pythonWithSdk(PYTHON_SDKS.kafka),
    cwd: join(import.meta.dirname, 'python'),
    args: ['life.py'],
  },
  { name: 'franz-go', found: goWithModulesOf(GO_PROGRAMS.kafka), cwd: GO_PROGRAMS.kafka, args: ['run', '.'] },
];

function linesOf(group: string): string[] {
  return CODECS.flatMap((codec, partition) =>
    Array.from(
      { length: RECORDS_PER_CODEC },
      (_, i) => `${group} ${partition} ${i} key-${i} ${codec.repeat(100)} codec=${codec}`,
    ),
  );
}

/** A client that does not trust the broker with a codec sends its batches uncompressed, without an error. */
async function expectCompressedAndIdempotent(wire: KafkaWireClient): Promise<void> {
  const partitions = PARTITIONS.map((partition) => ({ partition, partitionMaxBytes: 2 ** 20 }));
  const { responses } = await wire.call('Fetch', 12, { topics: [{ topic: 'codecs', partitions }] });
  const headers = responses[0]!.partitions.map(({ records }) => readBatchHeader(splitBatches(records)[0]!));
  expect(headers.map(({ compression }) => compression)).toEqual(CODECS);
  expect(headers.map(({ baseSequence }) => baseSequence)).toEqual(PARTITIONS.map(() => 0));
}

async function expectCommitted(wire: KafkaWireClient): Promise<void> {
  const { groups } = await wire.call('ListGroups', 5, {});
  const types = groups.map(({ groupId, groupType }) => [groupId, groupType.toLowerCase()]);
  expect(Object.fromEntries(types)).toMatchObject(GROUPS);
  for (const groupId of Object.keys(GROUPS)) {
    const { topics } = await wire.call('OffsetFetch', 7, {
      groupId,
      topics: [{ name: 'codecs', partitionIndexes: PARTITIONS }],
    });
    const offsets = topics[0]!.partitions.map(({ committedOffset }) => committedOffset);
    expect(offsets, groupId).toEqual(PARTITIONS.map(() => RECORDS_PER_CODEC));
  }
}

async function prepareJobs(wire: KafkaWireClient): Promise<void> {
  const configs = [
    { name: 'share.auto.offset.reset', value: 'earliest' },
    { name: 'errors.deadletterqueue.topic.name', value: 'dlq.jobs' },
    { name: 'errors.deadletterqueue.copy.record.enable', value: 'true' },
  ];
  const resources = [{ resourceType: GROUP_RESOURCE, resourceName: 'workers', configs }];
  expect(await wire.call('IncrementalAlterConfigs', 1, { resources })).toMatchObject({
    responses: [{ errorCode: 0 }],
  });
  await produce(wire, 'jobs', batchOf(JOBS));
}

async function expectJobsDone(wire: KafkaWireClient): Promise<void> {
  expect((await fetchFrom(wire, 'dlq.jobs', 0, { maxWaitMs: 30_000 })).values).toEqual(['0:reject']);
  const { groups } = await wire.call('DescribeShareGroupOffsets', 1, {
    groups: [{ groupId: 'workers', topics: null }],
  });
  expect(groups[0]!.topics).toMatchObject([{ partitions: [{ startOffset: JOBS.length, lag: 0 }] }]);
}

describe.each(CLIENTS)('$name', ({ found, cwd, args }) => {
  const kafka = {
    users: [{ name: 'alice', password: 'secret' }],
    topics: [
      { name: 'codecs', partitions: CODECS.length },
      { name: 'results' },
      { name: 'jobs' },
      { name: 'dlq.jobs', configs: { 'errors.deadletterqueue.group.enable': 'true' } },
    ],
    groupInitialRebalanceDelayMs: 0,
    groupConsumerHeartbeatIntervalMs: 200,
  };
  const server = useServer({ connectors: ['kafka'], config: { connectors: { kafka } } });

  it.skipIf(found === undefined)(
    'uses SCRAM, every codec, both group protocols, transactions and a share group',
    { timeout: TIMEOUT_MS },
    async () => {
      const wire = await wireOf(server());
      await wire.call('SaslHandshake', 1, { mechanism: 'PLAIN' });
      await wire.call('SaslAuthenticate', 2, { authBytes: Buffer.from('\0alice\0secret') });
      await prepareJobs(wire);

      const { stdout } = await run(found ?? '', [...args, `127.0.0.1:${server().address('kafka').port}`], {
        cwd,
        env: { ...process.env, ...BUILD_ENVIRONMENT, GOPROXY: 'off' },
        timeout: TIMEOUT_MS,
      });
      // Each of the two aborted records is followed by its marker.
      const expected = [...Object.keys(GROUPS).flatMap(linesOf), 'fenced', 'reader 0 4 key committed'];
      expected.push(...JOBS.map((job) => `workers ${job} 1`), 'workers release 2');
      expect(stdout.trim().split(/\r?\n/).sort()).toEqual(expected.sort());

      await expectCompressedAndIdempotent(wire);
      await expectCommitted(wire);
      await expectJobsDone(wire);
    },
  );
});
