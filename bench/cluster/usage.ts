import { setTimeout as sleep } from 'node:timers/promises';
import { machineSeconds, threadSeconds } from '../harness/cpu.ts';
import { sum } from '../harness/stats.ts';
import type { Run } from '../load/job.ts';
import type { Cluster } from './nodes.ts';

/** What a cluster used in each second. */
export interface Usage {
  readonly seconds: number;
  readonly nodeCores: number;
  readonly natsCores: number;
  /** This process, which has the clients. */
  readonly clientCores: number;
  /** All processes of the machine. */
  readonly machineCores: number;
  readonly natsMessages: number;
  readonly messages: number;
}

export async function usageDuring(
  cluster: Cluster,
  work: () => Promise<unknown>,
  messages = (): number => 0,
): Promise<Usage> {
  const totals = async (): Promise<Usage> => ({
    natsMessages: await cluster.nats.clientMessages(),
    seconds: performance.now() / 1000,
    nodeCores: sum(cluster.nodePids.map(threadSeconds)),
    natsCores: sum(cluster.nats.pids.map(threadSeconds)),
    clientCores: threadSeconds(process.pid),
    machineCores: machineSeconds(),
    messages: messages(),
  });
  const before = await totals();
  await work();
  const after = await totals();
  const seconds = after.seconds - before.seconds;
  const rate = (name: keyof Usage): number => (after[name] - before[name]) / seconds;
  return {
    seconds,
    nodeCores: rate('nodeCores'),
    natsCores: rate('natsCores'),
    clientCores: rate('clientCores'),
    machineCores: rate('machineCores'),
    natsMessages: rate('natsMessages'),
    messages: rate('messages'),
  };
}

export function usageFor(cluster: Cluster, seconds: number, messages?: () => number): Promise<Usage> {
  return usageDuring(cluster, () => sleep(seconds * 1000), messages);
}

/** A usage as a turn of a comparison, in which the nodes are the server. */
export function runOf(name: string, { seconds, messages, nodeCores, clientCores, machineCores }: Usage): Run {
  const otherCores = machineCores - nodeCores - clientCores;
  const cores = { serverCores: nodeCores, generatorCores: clientCores, otherCores };
  return { phases: [{ name, seconds, messages: messages * seconds, perSecond: messages, ...cores }] };
}

export function describeUsage({ nodeCores, natsCores, machineCores, natsMessages }: Usage): string {
  const cores = `nodes ${nodeCores.toFixed(3)} NATS ${natsCores.toFixed(3)} machine ${machineCores.toFixed(2)}`;
  return `cores: ${cores}, ${natsMessages.toFixed(0)} NATS messages a second`;
}
