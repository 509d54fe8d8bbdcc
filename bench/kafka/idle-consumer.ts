import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { processSeconds } from '../harness/cpu.ts';
import { Child } from '../harness/process.ts';
import type { Server } from '../server/server.ts';
import { createTopic } from './light-client.ts';

const TOPICS = 10;
const PARTITIONS_PER_TOPIC = 300;
const WARM_UP_FETCHES = 60;
const TIMED_FETCHES = 40;
const WAIT_MS_MAX = 300_000;

/** The server's CPU time in ms for each empty Fetch of one kcat consumer, with default settings, on 3,000 partitions. */
export async function idleFetchMs({ pid, ports }: Server): Promise<number> {
  const port = ports['kafka'] ?? 0;
  const topics = Array.from({ length: TOPICS }, (_, i) => `idle-${i}`);
  for (const topic of topics) await createTopic(port, topic, PARTITIONS_PER_TOPIC);
  const kcat = new Child({
    command: 'kcat',
    args: ['-b', `127.0.0.1:${port}`, '-d', 'protocol', '-G', 'idle', ...topics],
  });
  let fetches = 0;
  let ends = 0;
  createInterface(kcat.process.stderr as Readable).on('line', (line) => {
    if (line.includes('Reached end of topic')) ends++;
    else if (ends >= TOPICS * PARTITIONS_PER_TOPIC && line.includes('Received FetchResponse')) fetches++;
  });
  const sampleAt = async (count: number) => {
    while (fetches < count) {
      kcat.throwIfFailed(kcat.launchedAt + WAIT_MS_MAX);
      await sleep(20);
    }
    return { fetches, seconds: processSeconds(pid) };
  };
  try {
    const before = await sampleAt(WARM_UP_FETCHES);
    const after = await sampleAt(WARM_UP_FETCHES + TIMED_FETCHES);
    return ((after.seconds - before.seconds) * 1000) / (after.fetches - before.fetches);
  } finally {
    await kcat.stop('SIGKILL');
  }
}
