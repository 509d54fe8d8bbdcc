import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { OpenBroker } from '../../../src/core/broker.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { HeapCensus, heapSnapshotFlags } from '../../support/broker/heap-census.ts';
import { EVERY_LISTENER, spawnBroker, type BrokerProcess } from '../../support/broker/process.ts';
import { startServer } from '../../support/broker/server.ts';
import { AMQP_LIVES } from './amqp-lives.ts';
import { AWS_LIVES } from './aws-lives.ts';
import { NATIVE_LIVES } from './native-lives.ts';
import { PUBSUB_LIVES } from './pubsub-lives.ts';
import { Rig } from './rig.ts';

const LIVES = Object.entries({ ...AWS_LIVES, ...PUBSUB_LIVES, ...AMQP_LIVES, ...NATIVE_LIVES });
/** Each life runs this often in a round. Code may remember the last name or two, but what is kept for each one is a leak. */
const REPEATS = 10;
const MARK = 'mortal';
const DAY_MS = 24 * 3600 * 1000;

/** What outlives a resource on purpose. Each has a named limit. */
const KEPT_ON_PURPOSE = [
  // The last sequence of 10,000 deleted queues, so that an old receipt cannot match a message of a new queue.
  'Directory.retired',
  // 4,096 recent names, for the hint about namespaces.
  'FIRST_USERS',
  // The same names, where the shortest path to them leads through the key of that WeakMap.
  'part of key (LocalBroker @N) -> value (Map @N)',
  // Up to 4,096 AMQP names, with the channels that access rules know them by.
  'QueueChannelMapping.#ruleChannels',
  // Ten minutes of rates, in real time.
  'History.',
  'Object.counters > Object.published',
  // The last sample of 20,000 things that RabbitMQ's management API has shown.
  'Rates.#samples',
  // The last 2,000 entries of each type.
  'AuditLog.#sections',
  // Up to 100 resources for each point that strict mode would have refused.
  'StrictMode.#hits',
  // Up to 10,000 queues that were purged or deleted within a minute of the last one.
  'RecentQueues.#times',
  // With the test API, the 1,000 channels that were polled last, until a reset.
  'Consumers.#polledAt',
  // V8's feedback for its compiler.
  'feedback_cell',
  // The journal's cache of recent bytes.
  'RecentBytes.',
  // Google's client leaves a connection open, whose header table has 4 KiB.
  'HeaderTable.',
];
/** Node's own objects, such as pending writes, and the modules' variables, each of which holds one object. */
const FIXED_PATHS = ['', 'ModuleWrap.N'];
const isLeak = (path: string) =>
  !FIXED_PATHS.includes(path) && !KEPT_ON_PURPOSE.some((part) => path.includes(part));

const folder = temporaryFolder();
const heapFile = join(folder.path, 'broker.heapsnapshot');
const store = join(folder.path, 'store');
let broker: BrokerProcess;
let rig: Rig;
let first: HeapCensus;
let second: HeapCensus;

async function round(number: number): Promise<HeapCensus> {
  for (let i = 0; i < REPEATS; i++)
    await Promise.all(LIVES.map(([kind, life]) => life(rig, `${MARK}-${kind}-${number}-${i}`)));
  // Other protocols can read a deleted Pub/Sub topic's messages for 7 days, and an SNS token can restore a subscription for 2.
  await rig.http('api', 'POST', '/api/v1/test/clock', { advanceMs: 8 * DAY_MS });
  await rig.http('api', 'GET', '/metrics');
  return HeapCensus.of(broker, heapFile);
}

function grownPaths(earlier: HeapCensus, later: HeapCensus): string[] {
  const hasGrown = (label: string) =>
    (later.counts.get(label) ?? 0) - (earlier.counts.get(label) ?? 0) >= REPEATS;
  const [before, after] = [earlier.holdersOf(hasGrown), later.holdersOf(hasGrown)];
  // The shortest path to a holder can change between snapshots, which moves its objects to a path with the same end.
  const endOf = (path: string) => path.split(' > ').slice(-2).join();
  const heldAt = (paths: Map<string, number>, end: string) =>
    [...paths].reduce((sum, [path, count]) => (endOf(path) === end ? sum + count : sum), 0);
  return [...after]
    .filter(([path, count]) => count - (before.get(path) ?? 0) >= REPEATS && isLeak(path))
    .map(([path]) => path)
    .filter((path) => heldAt(after, endOf(path)) - heldAt(before, endOf(path)) >= REPEATS);
}

beforeAll(async () => {
  broker = await spawnBroker({
    folder: store,
    nodeFlags: heapSnapshotFlags(heapFile),
    environment: { ...EVERY_LISTENER, TEST_API_ENABLE: 'true', CONNECTORS_AWS_CAPTURE_DELIVERIES: 'true' },
  });
  rig = new Rig(broker);
  await rig.start();
  // This loads every connector's code for resources now, so that it cannot be loaded between the two snapshots.
  await rig.http('api', 'GET', '/api/v1/resources');
  first = await round(1);
  second = await round(2);
});

afterAll(async () => {
  rig.stop();
  await broker.kill();
  folder.remove();
});

describe('after every kind of resource and connection was created, used and deleted', () => {
  it('the heap has none of their names', () => {
    const holders = second.holdersOf((label) => label.includes(`${MARK}-`));
    expect([...holders].filter(([path, count]) => count >= REPEATS && isLeak(path))).toEqual([]);
  });

  it('the heap has no more objects than after the round before', async () => {
    // Code that is loaded late adds objects once, but a leak adds them in every round.
    const suspects = grownPaths(first, second);
    const again = suspects.length === 0 ? [] : grownPaths(second, await round(3));
    expect(suspects.filter((path) => again.includes(path))).toEqual([]);
  });

  it('the store has no queue, log, alias or definition of theirs', async () => {
    await broker.kill('SIGTERM');
    const running = await startServer({ folder: store, connectors: [], alone: true });
    const stored = running.broker as OpenBroker;
    const all = [...stored.queues(''), ...stored.logs(''), ...stored.aliases(), ...stored.records()];
    const { messages } = stored.stats();
    await running.stop();
    expect(all.filter((one) => JSON.stringify(one).includes(`${MARK}-`))).toEqual([]);
    expect(messages).toBe(0);
  });
});
