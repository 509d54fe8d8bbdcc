// Measures what the search for problems costs. See "Search for problems" in bench/README.md.
import { parseArgs } from 'node:util';
import { ManualClock } from '../../src/base/clock.ts';
import { silentLog } from '../../src/base/log.ts';
import { openBroker } from '../../src/core/broker.ts';
import type { ChannelName } from '../../src/core/channel-name.ts';
import { MessageEvents } from '../../src/core/ports/observer.ts';
import { MemoryJournal } from '../../src/journal/memory/memory-journal.ts';
import { INTERVAL_MS } from '../../src/ops/problems/monitor.ts';
import { QueueRounds } from '../../src/ops/problems/queue-rounds.ts';
import { cpuMs, longestTurn } from '../scrape/turns.ts';

const CORE_SHARE_MAX = 0.02;
const TURN_MS_MAX = 100;
const ROUNDS = 30;
const BATCH = 500;

const { values: options } = parseArgs({
  options: { queues: { type: 'string', default: '10000' }, held: { type: 'string', default: '10' } },
});
const queues = Number(options.queues);
const held = Number(options.held);
const clock = new ManualClock();
const events = new MessageEvents();
const broker = await openBroker({ journal: new MemoryJournal(), clock, log: silentLog, events });

// The costliest case: every queue has a stalled consumer, so each round also names it.
for (let first = 0; first < queues; first += BATCH) {
  const channels = Array.from(
    { length: Math.min(BATCH, queues - first) },
    (_, i) => `orders-${first + i}` as ChannelName,
  );
  await broker.change(channels.map((channel) => ({ do: 'create-queue', channel })));
  for (const channel of channels) {
    await broker.send(
      Array.from({ length: held + 1 }, () => ({ channel, body: Buffer.from('hello') })),
      { form: 'send' },
    );
    const connection = { id: `amqp-${channel}`, address: '127.0.0.1:1' };
    await broker.receive({
      channel,
      max: held,
      waitMs: 0,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
      connection,
    });
  }
}

const rounds = new QueueRounds({ partitions: () => [broker], events });
let longestMs = 0;
let found = 0;
const startMs = cpuMs();
for (let round = 0; round < ROUNDS; round++) {
  const work = Promise.resolve()
    .then(() => rounds.run(clock.now() + round * INTERVAL_MS))
    .then(({ findings }) => (found = findings.length));
  longestMs = Math.max(longestMs, await longestTurn(work));
}
const share = (cpuMs() - startMs) / (ROUNDS * INTERVAL_MS);
console.log(
  `${queues} queues, ${found} problems: ${(share * 100).toFixed(2)} % of a core, longest turn ${longestMs.toFixed(0)} ms`,
);
if (share > CORE_SHARE_MAX || longestMs > TURN_MS_MAX) process.exitCode = 1;
await broker.close();
