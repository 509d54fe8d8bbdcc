// Fills a log through the core, which is much faster than any protocol, and then waits to be killed.
import { SystemClock } from '../../src/base/clock.ts';
import { silentLog } from '../../src/base/log.ts';
import { channelOf } from '../../src/connectors/kafka/topics/names.ts';
import { NO_PRODUCER } from '../../src/core/batch-types.ts';
import { openBroker } from '../../src/core/broker.ts';
import type { ChannelName } from '../../src/core/channel-name.ts';
import { openDiskJournal } from '../../src/journal/disk/index.ts';

/** Every run leaves this many events after its last checkpoint, so that restarts replay the same amount. */
const REPLAYED_EVENTS = 400_000;
const EVENTS_PER_COMMIT = 2_000;
const BODY_BYTES = 64;

const [directory = '', kind, name = '', count] = process.argv.slice(2);
const parts = { clock: new SystemClock(), log: silentLog };
const broker = await openBroker({ ...parts, journal: await openDiskJournal({ ...parts, directory }) });

/** Repeats the batch that a Kafka client has sent to the topic. */
async function batchWriter(): Promise<() => Promise<unknown>> {
  const channel = channelOf(name, 0);
  const request = { channel, offset: 0, maxBytes: 0, atLeastOne: true, committedOnly: false };
  const [sample] = (await broker.batches.read(request)).batches;
  if (sample === undefined) throw new Error(`Topic ${name} has no record to repeat`);
  const batch = { ...sample, channel, producerId: NO_PRODUCER };
  return () => Promise.all(Array.from({ length: EVENTS_PER_COMMIT }, () => broker.batches.append(batch)));
}

async function eventWriter(): Promise<() => Promise<unknown>> {
  const channel = name as ChannelName;
  await broker.change([{ do: 'create-log', channel, settings: { retentionMs: 7 * 24 * 3_600_000 } }]);
  const events = Array.from({ length: EVENTS_PER_COMMIT }, () => ({
    channel,
    body: Buffer.alloc(BODY_BYTES),
  }));
  return () => broker.append(events);
}

const write = await (kind === 'kafka' ? batchWriter() : eventWriter());
let left = Number(count);
for (; left > REPLAYED_EVENTS; left -= EVENTS_PER_COMMIT) await write();
// The first call may only join a checkpoint that began earlier.
await broker.checkpoint();
await broker.checkpoint();
for (; left > 0; left -= EVENTS_PER_COMMIT) await write();
console.log('filled');
setInterval(() => undefined, 1000);
