import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { startRabbitMq } from '../rabbitmq.ts';
import { runProbes } from './probes.ts';

/** `npm run record -- shovels --rabbitmq PREFIX` runs the probes against that RabbitMQ's shovel plug-in and saves its answers. */
const { values } = parseArgs({ options: { rabbitmq: { type: 'string' } } });
const rabbit = await startRabbitMq(values.rabbitmq, undefined, ['rabbitmq_shovel_management']);
try {
  const file = join(import.meta.dirname, `rabbitmq-${rabbit.series}-answers.json`);
  // `npm run format` brings the file into the project's style.
  writeFileSync(file, `${JSON.stringify(await runProbes(rabbit), undefined, 2)}\n`);
} finally {
  await rabbit.stop();
}
