// Measures what the clients of two hosts notice when the third fails or restarts. See "A host fails" in bench/README.md.
import { createWriteStream } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { hostsMissing } from '../../../test/support/deployments/hosts.ts';
import { markdownTable } from '../../harness/report.ts';
import { sum } from '../../harness/stats.ts';
import { natsHosts, polymqHosts, rabbitmqHosts, type ThreeHosts } from './contenders.ts';
import { QueueUser } from './queue-user.ts';

const QUEUES = 12;
const PAUSED_MS = 1_000;
const WARM_UP_MS = 10_000;
/** Longer than the elections of either cluster. */
const WATCH_MS = 20_000;
const CONTENDERS = new Map([
  ['Polymq', polymqHosts],
  ['RabbitMQ', rabbitmqHosts],
  ['NATS', natsHosts],
]);

const { values: options } = parseArgs({ options: { only: { type: 'string' }, log: { type: 'string' } } });
const logFile = options.log === undefined ? undefined : createWriteStream(options.log);

function log(source: string, line: string): void {
  logFile?.write(`${new Date().toISOString()} ${source} ${line}\n`);
}

/** Returns the figures of each event. */
async function measure(cluster: ThreeHosts): Promise<Map<string, string>> {
  for (const program of cluster.programs) program.on('line', (line) => log(program.name, line));
  const victim = await cluster.start();
  const clients = await cluster.connect([1, 2].map((step) => (victim + step) % 3));
  const users = Array.from({ length: QUEUES }, () => new QueueUser());
  for (const [at, user] of users.entries()) await user.start(clients, at);
  await sleep(WARM_UP_MS);

  const results = new Map<string, string>();
  const watch = async (event: string, happen?: () => Promise<void>): Promise<void> => {
    for (const user of users) user.take();
    log('bench', `host ${victim + 1} ${event}`);
    await Promise.all([happen?.(), sleep(WATCH_MS)]);
    const figures = users.map((user) => user.take());
    const pauses = figures.map(({ pauseMs }) => Math.round(pauseMs));
    log('bench', `pauses in ms: ${pauses.join(' ')}`);
    const paused = pauses.filter((ms) => ms > PAUSED_MS).length;
    const repeated = sum(figures.map((one) => one.repeated));
    results.set(event, `${paused}, ${(Math.max(...pauses) / 1000).toFixed(1)} s, ${repeated}`);
  };
  const rejoined = (): Promise<void> => cluster.settled().then(() => sleep(WARM_UP_MS));
  // Silence comes first, because a host leads less after a restart.
  const bringBack = cluster.silence(victim);
  await watch('goes silent');
  bringBack();
  await watch('returns', rejoined);
  await watch('restarts gracefully', () => cluster.restart(victim).then(rejoined));

  for (const user of users) user.stop();
  await clients.close();
  return results;
}

const missing = hostsMissing();
if (missing !== undefined) throw new Error(`Cannot start three hosts: ${missing}`);
const columns = new Map<string, Map<string, string>>();
for (const [name, create] of CONTENDERS) {
  if (options.only !== undefined && options.only !== name.toLowerCase()) continue;
  const cluster = create();
  columns.set(name, await measure(cluster).finally(() => cluster.close()));
}
const rows = ['restarts gracefully', 'goes silent', 'returns'].map((event) => [
  event,
  ...[...columns.values()].map((results) => results.get(event) ?? ''),
]);
console.log('Queues paused, longest pause, messages repeated\n');
console.log(markdownTable(['The third host', ...columns.keys()], rows));
logFile?.end();
