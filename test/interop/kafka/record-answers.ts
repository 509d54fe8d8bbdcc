// `npm run record -- kafka`: runs every probe against the Apache Kafka of `npm run test:setup`, and saves its answers.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startRealKafka } from '../../support/clients/kafka-java.js';
import { Dialogue } from './probe.js';
import { PROBES } from './probes/index.js';
import { STRICT_PROBES } from './probes/tools.js';

const SETTLE_MS = 500;
const HOUR_MS = 3_600_000;

const kafka = await startRealKafka({
  // The probes' records have timestamps of 1970, which would begin new segments and be deleted.
  'log.roll.ms': Number.MAX_SAFE_INTEGER,
  'log.initial.task.delay.ms': HOUR_MS,
  'group.consumer.migration.policy': 'disabled',
  // Polymq assigns partitions within the heartbeat that changes a group.
  'group.consumer.assignment.interval.ms': 0,
  'group.consumer.assignor.offload.enable': 'false',
});
try {
  const warmUp = new Dialogue('warm-up', kafka.port, SETTLE_MS);
  for (const keyType of [0, 1]) await warmUp.call('FindCoordinator', 3, { key: 'any', keyType });
  // The first producer id is 0, which an answer would leave out.
  await warmUp.call('InitProducerId', 4, { transactionalId: null });
  const recorded = await Promise.all(
    Object.entries({ ...PROBES, ...STRICT_PROBES }).map(async ([name, probe]) => {
      const dialogue = new Dialogue(name, kafka.port, SETTLE_MS);
      await probe(dialogue);
      return [name, dialogue.answers] as const;
    }),
  );
  const file = join(import.meta.dirname, 'kafka-4.4-answers.json');
  writeFileSync(file, `${JSON.stringify(Object.fromEntries(recorded), undefined, 2)}\n`);
} finally {
  await kafka.stop();
}
