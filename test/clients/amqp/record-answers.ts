import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { IN_REAL_TIME, runProbe } from './probe-run.ts';
import { PROBES } from './probes/index.ts';
import type { RabbitMq } from './rabbitmq.ts';
import { startRabbitMq } from './rabbitmq.ts';

/**
 * Runs probes against a real RabbitMQ and saves its answers in `rabbitmq-<major>.<minor>-answers.json`.
 *
 *     npm run record -- amqp [--rabbitmq PREFIX] [TEXT…]
 *
 * PREFIX is where RabbitMQ is installed (default: `/usr`). With TEXT, the probes whose names contain one of the texts are
 * recorded. Without, those that have no answer yet are.
 */
async function record(rabbit: RabbitMq, wanted: readonly string[]): Promise<void> {
  const file = join(import.meta.dirname, `rabbitmq-${rabbit.series}-answers.json`);
  const json = existsSync(file) ? readFileSync(file, 'utf8') : '{}';
  const recorded = JSON.parse(json) as Record<string, readonly string[]>;
  const names = Object.keys(PROBES).filter((name) =>
    wanted.length === 0 ? recorded[name] === undefined : wanted.some((text) => name.includes(text)),
  );
  for (const name of names) {
    try {
      const answers = await runProbe(name, { ...rabbit, ...IN_REAL_TIME });
      recorded[name] = answers;
      process.stdout.write(`${name}\n${answers.map((answer) => `    ${answer}\n`).join('')}`);
    } catch (caught) {
      process.stderr.write(`The probe '${name}' failed and was not recorded: ${String(caught)}\n`);
      process.exitCode = 1;
    }
  }
  const inOrder = Object.fromEntries(Object.keys(PROBES).map((name) => [name, recorded[name]]));
  // `npm run format` brings the file into the project's style.
  writeFileSync(file, `${JSON.stringify(inOrder, undefined, 2)}\n`);
}

const { values, positionals } = parseArgs({
  options: { rabbitmq: { type: 'string' } },
  allowPositionals: true,
});
const rabbit = await startRabbitMq(values.rabbitmq);
await record(rabbit, positionals).finally(() => rabbit.stop());
