import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { freePort } from '../../support/harness/free-port.ts';
import { startRabbitMq } from '../amqp/rabbitmq.ts';
import { PROBES } from './probes.ts';
import { runProbe, type Answers } from './run-probe.ts';

/** `npm run record -- stomp --rabbitmq PREFIX` runs all probes against that RabbitMQ's STOMP plug-in and saves its answers. */
const { values } = parseArgs({ options: { rabbitmq: { type: 'string' } } });
const stompPort = await freePort();
const rabbit = await startRabbitMq(values.rabbitmq, stompPort);
try {
  const recorded: Record<string, Answers> = {};
  for (const name of Object.keys(PROBES)) recorded[name] = await runProbe(name, stompPort);
  const file = join(import.meta.dirname, `rabbitmq-${rabbit.series}-answers.json`);
  // `npm run format` brings the file into the project's style.
  writeFileSync(file, `${JSON.stringify(recorded, undefined, 2)}\n`);
} finally {
  await rabbit.stop();
}
