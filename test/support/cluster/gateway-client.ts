// A cluster in memory whose client is on a gateway, and the faults between that gateway and its leader.
import { onTestFinished, vi } from 'vitest';
import { MemoryCluster, type MemoryClusterOptions } from './memory-cluster.ts';
import { runClockFast } from '../harness/turns.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import type { Delivery } from '../../../src/core/queue-types.ts';
import { SessionWriter } from '../../../src/cluster/remote/protocol.ts';

export const [channel, LOG, BATCHES, FULL] = ['jobs', 'log', 'batches', 'full'].map((name) =>
  channelName(name),
);
export const ACK = { kind: 'ack' } as const;
export const WAIT_MS = 30_000;
export const PATIENTLY = { timeout: 15_000, interval: 2 };
export const message = (text: string, to = channel) => ({ channel: to, body: Buffer.from(text) });
export const texts = (list: readonly Pick<Delivery, 'message'>[]) =>
  list.map((one) => Buffer.from(one.message.body).toString());

/** The queue has the message `old`, and its client is on a gateway. */
export async function start(options: Partial<MemoryClusterOptions> = {}) {
  const clock = new ManualClock();
  const running = runClockFast(clock, { stepMs: 2, everyMs: 1 });
  const warnings: string[] = [];
  const log = { ...silentLog, warn: (text: string) => void warnings.push(text), child: () => log };
  const cluster = new MemoryCluster({ partitions: 2, clusterClock: clock, waitMs: WAIT_MS, log, ...options });
  onTestFinished(() => cluster.stop().finally(() => clearInterval(running)));
  const successor = await cluster.join('starting');
  const leader = await cluster.join();
  const gateway = await cluster.join('gateway');
  const { broker } = gateway;
  await broker.change([
    { do: 'create-queue', channel },
    { do: 'create-log', channel: LOG },
    { do: 'create-log', channel: BATCHES, settings: { batchFormat: 'test' } },
  ]);
  const writers = vi.spyOn(SessionWriter.prototype, 'end');
  await broker.send([message('old')], { form: 'send' });
  const toGateway = writers.mock.contexts.at(-1) as SessionWriter;
  writers.mockRestore();
  const own = leader.node.own.get(1)!;
  const { faults } = cluster.journals.get(1)!;
  const crash = () => {
    leader.crash();
    successor.node.takePartitions();
  };
  /** The leader carries out the calls, and the fault comes before their answers have left. */
  async function interrupted<T>(calls: () => Promise<T>, fault: () => unknown, before?: () => unknown) {
    toGateway.end = () => undefined;
    const answer = calls();
    await cluster.arrived();
    await before?.();
    fault();
    return answer;
  }
  const get = (leaseMs = 0) =>
    broker.receive({ channel, max: 9, waitMs: 0, dispatchMode: { kind: 'lease', leaseMs } });
  const ready = async () => texts(await successor.broker.peek(channel, 9));
  return {
    cluster,
    clock,
    warnings,
    successor,
    leader,
    gateway,
    broker,
    own,
    faults,
    crash,
    interrupted,
    get,
    ready,
  };
}

export type World = Awaited<ReturnType<typeof start>>;
