import type { Clock } from '../../base/clock.ts';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { Definition } from '../../connectors/kit/resources/resources.ts';
import type { Gatekeeper } from '../../core/access/gatekeeper.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { Placement } from '../../core/ports/placement.ts';
import type { Json } from '../api/responses/json.ts';
import type { DeclarationAdmin } from '../declarations/services.ts';
import type { MessageGroups } from '../groups/message-groups.ts';
import type { ClusterHistory } from '../history/cluster-history.ts';
import type { ClusterFindings } from '../problems/monitor.ts';
import type { ProtocolCatalog } from '../protocols.ts';
import type { Origin } from '../../core/access/resource.ts';

export interface ResourceServiceParts {
  /** Without access checks. */
  readonly broker: Broker;
  readonly gate: Gatekeeper;
  readonly placement: Placement;
  readonly open: () => Promise<ResourceManager>;
  readonly protocols: ProtocolCatalog;
  readonly history: ClusterHistory;
  readonly groups: MessageGroups;
  readonly declarations: DeclarationAdmin;
  readonly findings: () => Promise<ClusterFindings>;
  /** Message time. */
  readonly clock: Clock;
}

/** Who sent a request. */
export interface Caller {
  readonly origin: Origin;
  readonly clientId: string;
  readonly senderId: string;
  /** The host name by which the caller reached the broker. */
  readonly host: string;
}

export const SORT_KEYS = [
  'name',
  'ready',
  'inFlight',
  'delayed',
  'age',
  'inRate',
  'outRate',
  'consumers',
  'lag',
  'backlog',
] as const;

export interface ListQuery {
  readonly search: string;
  /** Each of these is absent to accept all. */
  readonly kind?: readonly string[] | undefined;
  readonly protocol?: readonly string[] | undefined;
  readonly role?: readonly string[] | undefined;
  /** `false` leaves out the nested kinds, unless one of them is all that `kind` asks for. */
  readonly nested?: 'true' | 'false' | undefined;
  readonly sort: (typeof SORT_KEYS)[number];
  readonly order: 'asc' | 'desc';
  readonly offset: number;
  readonly max: number;
}

export interface TopologyQuery {
  readonly search?: string | undefined;
  /** The id of a node. */
  readonly focus?: string | undefined;
  readonly paths?: 'true' | 'false' | undefined;
  readonly depth?: number | undefined;
  /** Only the nodes that have problems, without their neighbours. */
  readonly onlyProblems?: true;
  readonly max: number;
}

export interface ResourceKey {
  readonly kind: string;
  readonly id: string;
}

/** `delete-queue` deletes a queue that no connector manages, by its channel name. */
export type ResourceChange =
  | { readonly do: 'create'; readonly kind: string; readonly definition: unknown }
  | { readonly do: 'update'; readonly key: ResourceKey; readonly changes: Definition }
  | { readonly do: 'delete'; readonly key: ResourceKey; readonly ifEmpty?: boolean }
  | { readonly do: 'delete-queue'; readonly channel: ChannelName; readonly force: boolean };

export type DryRunnable =
  | ResourceChange
  | { readonly do: 'purge'; readonly key: ResourceKey; readonly inFlight: boolean };

/** Plain JSON, because it may be forwarded to another node. */
export type ResourceRequest =
  | { readonly do: 'kinds' }
  | { readonly do: 'list'; readonly query: ListQuery }
  | { readonly do: 'topology'; readonly query: TopologyQuery }
  | { readonly do: 'get' | 'history'; readonly key: ResourceKey }
  /** With `report`, the answer says what was done. */
  | (DryRunnable & { readonly report: boolean })
  | { readonly do: 'dry-run'; readonly of: DryRunnable };

/** The answer to a `ResourceChange`. Unless the resource is deleted, it also has the fields of its detail. */
export interface Changed {
  readonly report: Json<'ActionReport'> | undefined;
  readonly existed?: boolean;
}
