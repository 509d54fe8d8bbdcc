import { afterEach, describe, expect, it } from 'vitest';
import { amqp, type AmqpClient } from '../support/uniform-clients/amqp.ts';
import { native } from '../support/uniform-clients/native.ts';
import { pubSub } from '../support/uniform-clients/pubsub.ts';
import { sqs } from '../support/uniform-clients/sqs.ts';
import { until } from '../support/harness/patience.ts';
import { Probe } from '../support/workload/probe.ts';
import { spawnBroker, type BrokerProcess } from '../support/broker/process.ts';
import { makeSmallDisk, smallDiskFault, type SmallDisk } from './small-disk.ts';

const MIB = 1024 * 1024;
const DISK_MIB = 256;
const BODY_BYTES = 16 * 1024;
const SENDS_MAX = 2_000;

const fault = smallDiskFault();
if (fault !== undefined) console.log(`skipped: the full-disk tests, because ${fault}`);

describe.skipIf(fault !== undefined)('the disk is full', () => {
  let disk: SmallDisk | undefined;
  let broker: BrokerProcess | undefined;
  let probes: readonly Probe[] = [];

  async function start(minFreeMib: number): Promise<BrokerProcess> {
    const environment = { STORE_MIN_FREE_BYTES: String(minFreeMib * MIB) };
    broker = await spawnBroker({ folder: disk!.store, environment });
    // A full disk may refuse even the creation of a queue that exists.
    for (const probe of probes) await probe.connect(broker, { creates: probe.history.counts.sent === 0 });
    return broker;
  }

  afterEach(async () => {
    for (const probe of probes) probe.cut();
    await broker?.kill();
    disk?.remove();
  });

  // `minFreeMib` is the free-space threshold, and `leftMib` is the free space when the test begins.
  it.each([
    { when: 'at the free-space watermark', minFreeMib: 48, leftMib: 51 },
    { when: 'when the system says so (no watermark)', minFreeMib: 0, leftMib: 3 },
  ])('$when, sends are refused retryably, consuming goes on, and all resumes by itself', async (given) => {
    disk = makeSmallDisk(DISK_MIB);
    probes = [sqs, pubSub, amqp, native].map((protocol) => new Probe(protocol, BODY_BYTES));
    broker = await start(given.minFreeMib);
    for (const probe of probes) await probe.send();
    disk.fill(DISK_MIB - given.leftMib);

    // The first protocol fills the disk, and the others find it full.
    for (const probe of probes) {
      while (await isStored(probe))
        expect(probe.history.counts.sent, `${probe.name} is refused when the disk is full`).toBeLessThan(
          SENDS_MAX,
        );
    }
    for (const probe of probes)
      expect(await consumes(probe), `${probe.name} consumes while the disk is full`).toBe(true);

    disk.free();
    for (const probe of probes) await until(`${probe.name} to resume by itself`, () => isStored(probe));

    await broker.kill();
    await start(given.minFreeMib);
    for (const probe of probes) await probe.receiveAll();
  });

  it('a broker that is killed or stopped then starts again, and lets consumers go on', async () => {
    disk = makeSmallDisk(DISK_MIB);
    probes = [sqs, native].map((protocol) => new Probe(protocol));
    broker = await start(16);
    for (const probe of probes) for (let i = 0; i < 3; i++) await probe.send();
    expect(() => disk?.fill(DISK_MIB), 'the last byte is taken').toThrow(/ENOSPC/);

    for (const signal of ['SIGKILL', 'SIGTERM', 'SIGKILL'] as const) {
      for (const probe of probes) probe.cut();
      const end = await broker.kill(signal);
      if (signal === 'SIGTERM') expect(end).toEqual({ code: 0, signal: null });
      broker = await start(16);
      for (const probe of probes)
        expect(await consumes(probe), `${probe.name} consumes after ${signal}`).toBe(true);
    }
  });
});

/** Sends a message. Throws if it is refused with an error that is not retryable. */
async function isStored(probe: Probe): Promise<boolean> {
  // A blocked AMQP connection holds publishes back instead of refusing them, as RabbitMQ's does.
  const connection = probe.protocol === amqp ? (probe.sender as AmqpClient).connection : undefined;
  const heldBack = Promise.withResolvers<boolean>();
  const onBlocked = (): void => heldBack.resolve(false);
  connection?.on('blocked', onBlocked);
  try {
    return await Promise.race([probe.send().then(() => true), heldBack.promise]);
  } catch (error) {
    // A broken connection is retryable too, but is no refusal.
    if (probe.protocol.isRetryable(error) && !/closed|ECONN|hang up/.test(String(error))) return false;
    throw error;
  } finally {
    connection?.off('blocked', onBlocked);
  }
}

async function consumes(probe: Probe): Promise<boolean> {
  const { counts } = probe.history;
  const before = counts.received + counts.redelivered;
  await probe.receive().catch((error: unknown) => {
    // The native client asks for a durable acknowledgement, which a full disk cannot give.
    if (probe.protocol !== native || !String(error).includes('ENOSPC')) throw error;
  });
  return counts.received + counts.redelivered > before;
}
