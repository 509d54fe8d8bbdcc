import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { startRabbitMq } from '../amqp/rabbitmq.ts';
import { PROBES } from './probes/index.ts';
import { Probe } from './probes/probe.ts';

/*
 * Runs all probes against a real RabbitMQ and saves its answers in `rabbitmq-<major>.<minor>-answers.json`.
 *
 *     npm run record -- amqp10 --rabbitmq PREFIX
 */
const PROBE_MS_MAX = 20_000;

const { values } = parseArgs({ options: { rabbitmq: { type: 'string' } } });
const rabbit = await startRabbitMq(values.rabbitmq);
const answers: Record<string, readonly string[]> = {};
try {
  for (const [name, steps] of Object.entries(PROBES)) {
    const probe = new Probe(rabbit.port);
    const late = setTimeout(PROBE_MS_MAX, undefined, { ref: false }).then(() =>
      Promise.reject(new Error('It did not end')),
    );
    try {
      answers[name] = await Promise.race([probe.run(steps), late]);
    } catch (caught) {
      console.error(`The probe '${name}' failed after '${probe.lines.at(-1) ?? ''}': ${String(caught)}`);
      process.exitCode = 1;
    }
  }
} finally {
  await rabbit.stop();
}
writeFileSync(
  join(import.meta.dirname, `rabbitmq-${rabbit.series}-answers.json`),
  `${JSON.stringify(answers, undefined, 2)}\n`,
);
