// `npm run record -- kafka`: runs every probe against the Apache Kafka of `npm run test:setup`, and saves its answers.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Dialogue } from './probe.ts';
import { PROBES } from './probes/index.ts';
import { STRICT_PROBES } from './probes/tools.ts';
import { startReferenceKafka } from './reference-kafka.ts';

const SETTLE_MS = 500;

const kafka = await startReferenceKafka();
try {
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
