import { once } from 'node:events';
import type { Message } from '@google-cloud/pubsub';
import { connectClients } from '../../test/clients/gcp/clients.ts';
import { emulatorJar, startEmulator } from '../../test/clients/gcp/emulator.ts';
import { temporaryFolder } from '../../test/support/harness/folder.ts';
import { spawnBroker } from '../../test/support/broker/process.ts';

/** Times 10,000 messages of one ordering key through Google's Node client, on Polymq and on Google's emulator in turn. */

const MESSAGES = 10_000;
const BODY_BYTES = 1024;
/** The first round warms up the servers and the client, and is not counted. */
const ROUNDS = 6;

interface Timing {
  readonly publishMs: number;
  readonly drainMs: number;
}

/** Publishes a backlog, then receives and acknowledges it with the client's default settings. Throws if a message is out of order. */
async function measure(port: number, name: string): Promise<Timing> {
  const clients = connectClients(port);
  await clients.pubsub.createTopic(name);
  const topic = clients.pubsub.topic(name, { messageOrdering: true });
  const [subscription] = await topic.createSubscription(name, { enableMessageOrdering: true });
  const start = performance.now();
  await Promise.all(
    Array.from({ length: MESSAGES }, (_, i) =>
      topic.publishMessage({ data: Buffer.from(String(i).padEnd(BODY_BYTES)), orderingKey: 'key' }),
    ),
  );
  const published = performance.now();
  let received = 0;
  const drained = once(subscription, 'drained');
  subscription.on('message', (message: Message) => {
    if (Number(message.data.toString()) !== received)
      subscription.emit('error', new Error(`Message ${received} did not arrive in its place`));
    message.ack();
    if (++received === MESSAGES) subscription.emit('drained');
  });
  await drained;
  const drainMs = performance.now() - published;
  await subscription.close();
  await clients.close();
  return { publishMs: published - start, drainMs };
}

function median(values: readonly number[]): number {
  return Math.round([...values].sort((a, b) => a - b)[values.length >> 1] ?? NaN);
}

process.env['METADATA_SERVER_DETECTION'] = 'none';
const folder = temporaryFolder();
const broker = await spawnBroker({ folder: folder.path });
const jar = emulatorJar();
const emulator = jar === undefined ? undefined : await startEmulator(jar);
try {
  const servers = [{ name: 'Polymq', port: broker.port('gcp'), timings: [] as Timing[] }];
  if (emulator === undefined) console.log("Google's emulator is not installed, so it is skipped.");
  else servers.push({ name: 'emulator', port: emulator.port, timings: [] });
  for (let round = 0; round < ROUNDS; round++) {
    for (const { port, timings } of servers) {
      const timing = await measure(port, `round-${round}`);
      if (round > 0) timings.push(timing);
    }
  }
  for (const { name, timings } of servers) {
    const publish = median(timings.map(({ publishMs }) => publishMs));
    const drain = median(timings.map(({ drainMs }) => drainMs));
    console.log(
      `${name}: published in ${publish} ms, drained in ${drain} ms (medians of ${timings.length} rounds)`,
    );
  }
} finally {
  await Promise.all([broker.kill(), emulator?.stop()]);
  folder.remove();
}
