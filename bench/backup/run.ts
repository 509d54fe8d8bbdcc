// Measures the longest wait for a confirm before and during `polymq backup`. See "Backup" in bench/README.md.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';
import { connect } from 'amqplib';
import { temporaryFolder } from '../../test/support/harness/folder.ts';
import { spawnBroker } from '../../test/support/broker/process.ts';

const BODY = Buffer.alloc(1024, 'x');
const BATCH = 1000;
const SENDERS = 16;
const QUIET_MS = 5000;

const { values: options } = parseArgs({
  options: { messages: { type: 'string', default: '1000000' }, queues: { type: 'string', default: '100' } },
});
const folder = temporaryFolder();
const broker = await spawnBroker({ folder: join(folder.path, 'store') });
const connection = await connect(`amqp://127.0.0.1:${broker.port('amqp')}`, { noDelay: true });
const channel = await connection.createConfirmChannel();

/** The longest time from a publish to its confirm while `work` runs, with a consumer that keeps the queue short. */
async function longestWait(work: Promise<unknown>): Promise<string> {
  const state = { isRunning: true, longestMs: 0, sent: 0 };
  const began = performance.now();
  const senders = Array.from({ length: SENDERS }, async () => {
    for (; state.isRunning; state.sent++) {
      const sentAt = performance.now();
      await new Promise((done) => channel.sendToQueue('load', BODY, { persistent: true }, done));
      state.longestMs = Math.max(state.longestMs, performance.now() - sentAt);
    }
  });
  await work.finally(() => (state.isRunning = false));
  await Promise.all(senders);
  const seconds = (performance.now() - began) / 1000;
  return `${seconds.toFixed(1)} s, ${Math.round(state.sent / seconds)} sends/s, longest wait ${state.longestMs.toFixed(0)} ms`;
}

try {
  const queues = Array.from({ length: Number(options.queues) }, (_, i) => `backlog-${i}`);
  for (const queue of [...queues, 'load']) await channel.assertQueue(queue);
  for (let i = 0; i < Number(options.messages); i++) {
    channel.sendToQueue(queues[i % queues.length] ?? '', BODY, { persistent: true });
    if (i % BATCH === 0) await channel.waitForConfirms();
  }
  await channel.waitForConfirms();
  await channel.consume('load', () => undefined, { noAck: true });
  console.log(`without a backup: ${await longestWait(sleep(QUIET_MS))}`);
  const command = [
    join(import.meta.dirname, '../../dist/app/main.js'),
    'backup',
    join(folder.path, 'backup'),
  ];
  const backup = promisify(execFile)(process.execPath, [
    ...command,
    '--api',
    `http://127.0.0.1:${broker.port('api')}`,
  ]);
  console.log(`during a backup:  ${await longestWait(backup)}`);
  console.log((await backup).stdout);
} finally {
  await connection.close();
  await broker.kill();
  folder.remove();
}
