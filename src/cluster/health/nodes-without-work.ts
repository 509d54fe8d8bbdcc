import type { Member } from '../contract.ts';
import { isEnoughFor, partitionsFor } from '../partitions/counts.ts';
import { reportOf } from '../partitions/reports.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';

export interface NodesWithoutWork {
  readonly nodes: string[];
  /** The value for `NATS_PARTITIONS` that gives each node some, and lets the cluster double again. */
  readonly partitionsAdvised: number;
}

/** The members that are willing to lead queues and cannot, because the cluster has too few partitions. Undefined if there are none. */
export function nodesWithoutWork(
  members: readonly Member[],
  partitions: number,
): NodesWithoutWork | undefined {
  const willing = members.filter((member) => reportOf(member).takes > 0);
  if (isEnoughFor(partitions, willing.length)) return undefined;
  const idle = willing.filter((member) => reportOf(member).owns.every((one) => one.partition === CONTROLLER));
  return { nodes: idle.map(({ id }) => id), partitionsAdvised: partitionsFor(willing.length) };
}
