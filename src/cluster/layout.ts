import type { ClusterLayout, Endpoint } from '../core/ports/cluster-layout.ts';
import { CONTROLLER } from '../core/ports/peer-partitions.ts';
import type { RoutingTarget } from '../core/ports/placement.ts';
import type { Member, MemberAbout } from './contract.ts';
import { controllerReportOf, reportOf } from './partitions/reports.ts';

/** By the name of the listener. */
export type Endpoints = Readonly<Record<string, Endpoint>>;

/** The part of a heartbeat that says where clients reach the node. */
export function aboutEndpoints(endpoints: Endpoints): MemberAbout {
  return Object.keys(endpoints).length === 0 ? {} : { endpoints: JSON.stringify(endpoints) };
}

export function endpointsOf({ about }: Member): Endpoints {
  return JSON.parse(String(about?.['endpoints'] ?? '{}')) as Endpoints;
}

export function layoutOf(
  members: readonly Member[],
  listener: string,
  partitionOf: (target: RoutingTarget) => number,
): ClusterLayout {
  const endpoints = new Map<string, Endpoint>();
  const leaders = new Map<number, { readonly id: string; readonly epoch: number }>();
  for (const member of members) {
    const { id } = member;
    const endpoint = endpointsOf(member)[listener];
    if (endpoint !== undefined) endpoints.set(id, endpoint);
    // With one partition, only the role says who leads.
    const { role, epoch: controllerEpoch } = controllerReportOf(member);
    const controller = role === 'owner' ? [{ partition: CONTROLLER, epoch: controllerEpoch }] : [];
    // Take the highest epoch, because a former leader's last heartbeat may still list the partition.
    for (const { partition, epoch } of [...controller, ...reportOf(member).owns])
      if (epoch > (leaders.get(partition)?.epoch ?? 0)) leaders.set(partition, { id, epoch });
  }
  return { endpoints, leaderOf: (target) => leaders.get(partitionOf(target))?.id };
}
