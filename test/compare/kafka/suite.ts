import { ALL_VARIATIONS } from '../../explorer/variations/table.ts';
import { SCRIPT_DIFFERENCES } from '../../clients/kafka/kafka-differences.ts';
import { startReferenceKafka } from '../../clients/kafka/reference-kafka.ts';
import { javaWithKafka } from '../../support/harness/foreign.ts';
import type { Server, Suite } from '../suite.ts';
import { Client } from './client.ts';
import { generate } from './generate.ts';
import { MEMBER_TIMEOUT_MS } from './members.ts';
import { KafkaSession } from './session.ts';
import { SHARE_DIFFERENCES } from './share/differences.ts';
import { HEARTBEAT_MS, LOCK_MS_MIN } from './share/settings.ts';
import { simpler, type Step } from './steps.ts';
import { vary } from './variations.ts';

async function startReference(): Promise<Server> {
  const kafka = await startReferenceKafka({
    // With one thread of each kind, Kafka handles the requests of different connections in the order of their arrival.
    'num.network.threads': 1,
    'num.io.threads': 1,
    'group.coordinator.threads': 1,
    'group.coordinator.append.linger.ms': 0,
    'group.consumer.session.timeout.ms': MEMBER_TIMEOUT_MS,
    'group.consumer.max.session.timeout.ms': MEMBER_TIMEOUT_MS,
    'group.share.min.heartbeat.interval.ms': HEARTBEAT_MS,
    'group.share.min.session.timeout.ms': HEARTBEAT_MS,
    'group.share.max.session.timeout.ms': MEMBER_TIMEOUT_MS,
    'group.share.min.record.lock.duration.ms': LOCK_MS_MIN,
    'group.share.max.record.lock.duration.ms': MEMBER_TIMEOUT_MS,
    'group.share.assignment.interval.ms': 0,
    'group.share.assignor.offload.enable': 'false',
    'share.coordinator.append.linger.ms': 0,
    'log.retention.check.interval.ms': 250,
    'log.cleaner.backoff.ms': 250,
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': 100,
    // The cleaner applies retention to compacted topics, and would delete the records of 1970.
    'log.retention.ms': -1,
    // A long run creates and deletes thousands of partitions.
    'log.index.size.max.bytes': 65_536,
    'log.segment.delete.delay.ms': 1_000,
  });
  // Kafka creates the topic of its share coordinator when it is first looked for.
  const client = new Client('warm-up');
  await client.call(kafka.address, 'FindCoordinator', 6, {
    keyType: 2,
    coordinatorKeys: [`any:${'A'.repeat(22)}:0`],
  });
  await client.close();
  return { endpoints: [{ port: () => kafka.port }], stop: () => kafka.stop() };
}

export const suite: Suite<Step> = {
  referenceName: 'Kafka',
  missing:
    javaWithKafka() === undefined ? "Java or Kafka's jars are missing. Run `npm run test:setup`." : undefined,
  page: 'docs/reference/kafka.md',
  environment: { CONNECTORS_KAFKA_GROUP_CONSUMER_SESSION_TIMEOUT_MS: String(MEMBER_TIMEOUT_MS) },
  differences: [
    ...SCRIPT_DIFFERENCES,
    ...SHARE_DIFFERENCES.map((one) => ({ page: 'docs/reference/kafka-share-groups.md', ...one })),
  ],
  clusterDifferences: [],
  variations: ALL_VARIATIONS.filter((one) => !one.endsWith('-groups')),
  vary,
  startReference,
  generate,
  simpler,
  open: async (server, options) => new KafkaSession(server, options),
};
