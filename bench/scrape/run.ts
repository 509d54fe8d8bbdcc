// Measures how long a scrape of /metrics holds the event loop. See "Metrics scrape" in bench/README.md.
import { execFile } from 'node:child_process';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs, promisify } from 'node:util';
import type * as Polymq from '../../src/app/start.ts';
import type { ChannelName } from '../../src/core/channel-name.ts';
import { longestTurn } from './turns.ts';

const HOLD_MS_MAX = 50;
const BATCH = 500;
/** The numbers of simultaneous requests of each round. The first round also loads and compiles code. */
const ROUNDS = [1, 1, 1, 100];

const { values: options } = parseArgs({
  options: {
    checkout: { type: 'string', default: '.' },
    queues: { type: 'string', default: '100000' },
    nats: { type: 'string' },
  },
});

/** The clients run in another process, so that their work is not counted. */
function scrape(port: number, clients: number): Promise<unknown> {
  const script = `for (let i = 0; i < ${clients}; i++)
    http.get('http://127.0.0.1:${port}/metrics', (response) => assert.equal(response.resume().statusCode, 200));`;
  return promisify(execFile)(process.execPath, ['-e', script]);
}

const entry = pathToFileURL(resolve(options.checkout, 'dist/app/index.js')).href;
const { startPolymq } = (await import(entry)) as typeof Polymq;
const running = await startPolymq({
  config: {
    host: '127.0.0.1',
    api: { port: 0 },
    grpc: { enable: false },
    rest: { enable: false },
    store: { engine: options.nats === undefined ? 'memory' : 'nats' },
    ...(options.nats !== undefined && {
      nats: { url: options.nats, name: `scrape${process.pid}`, partitions: 4, replicas: 1 },
    }),
  },
});
const queues = Number(options.queues);
for (let first = 0; first < queues; first += BATCH) {
  const channels = Array.from(
    { length: Math.min(BATCH, queues - first) },
    (_, i) => `orders-${first + i}` as ChannelName,
  );
  await running.broker.change(channels.map((channel) => ({ do: 'create-queue', channel })));
  await running.broker.send(
    channels.map((channel) => ({ channel, body: Buffer.from('hello') })),
    { form: 'send' },
  );
}

const { port } = running.address('api');
for (const clients of ROUNDS) {
  const held = await longestTurn(scrape(port, clients));
  console.log(`${queues} queues, ${clients} at once: longest turn ${held.toFixed(0)} ms`);
  if (held > HOLD_MS_MAX) process.exitCode = 1;
}
await running.stop(0);
