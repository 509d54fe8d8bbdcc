import { JVM_FLAGS, startRealKafka, type RealKafka } from '../../support/protocol-helpers/kafka-java.ts';
import { Dialogue } from './probe.ts';

const NEVER_MS = 2 ** 31 - 1;

const SETTINGS = {
  // The records have timestamps of 1970, which would begin new segments and be deleted.
  'log.roll.ms': Number.MAX_SAFE_INTEGER,
  'log.initial.task.delay.ms': 0,
  'log.retention.check.interval.ms': NEVER_MS,
  'offsets.retention.check.interval.ms': NEVER_MS,
  'group.consumer.migration.policy': 'disabled',
  // Polymq assigns partitions within the heartbeat that changes a group.
  'group.consumer.assignment.interval.ms': 0,
  'group.consumer.assignor.offload.enable': 'false',
};

/** The broker's output is kept in memory, so it logs only that it has started. */
export const QUIET = Object.entries({
  kafka: 'off',
  org: 'off',
  state: 'off',
  'kafka.server.KafkaRaftServer': 'info',
}).map(([logger, level]) => `-Dorg.slf4j.simpleLogger.log.${logger}=${level}`);

/** Starts the Kafka that the probes and the generated scripts are compared with, and waits for its coordinators. */
export async function startReferenceKafka(
  settings: Readonly<Record<string, string | number>> = {},
): Promise<RealKafka> {
  const kafka = await startRealKafka({ ...SETTINGS, ...settings }, { jvmFlags: [...JVM_FLAGS, ...QUIET] });
  try {
    const warmUp = new Dialogue('warm-up', kafka.port, 50);
    for (const keyType of [0, 1]) await warmUp.call('FindCoordinator', 3, { key: 'any', keyType });
    // The first producer id is 0, which a probe's answer would leave out.
    await warmUp.call('InitProducerId', 4, { transactionalId: null });
    return kafka;
  } catch (error) {
    await kafka.stop();
    throw error;
  }
}
