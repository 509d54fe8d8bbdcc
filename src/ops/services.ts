// What the admin API and the broker's own background work ask of other nodes.
import type { ChannelName } from '../core/channel-name.ts';
import type { GroupList, GroupQuery } from '../core/group-types.ts';
import { json, NOTHING, type Codec } from '../core/ports/service-codecs.ts';
import { declareService, type Call } from '../core/ports/services.ts';
import type { TallyReport } from '../core/storage-quotas/storage-quotas.ts';
import type { Json } from './api/responses/json.ts';
import type { SnapshotSteps } from './backup/node-snapshots.ts';
import type { ConnectionPage, ConnectionQuery } from './connections.ts';
import type { Point, Rates } from './history/series.ts';
import type { Findings } from './problems/findings.ts';
import type { RouteStatus } from './routes/route-peers.ts';
import type { AuditQuery } from './security/audit.ts';
import type { SearchAnswer, SearchQuestion } from './trace/search/question.ts';
import type { TraceAnswer, TraceQuestion } from './trace/tracer.ts';
import type { WatchAnswer, WatchQuestion } from './watch/types.ts';

/** How long a node may take to answer: if only it can, and when all nodes are asked. */
const TIMEOUTS_MS = { one: 20_000, all: 3_000 } as const;

/** What the services have in common that every node answers from its own memory. */
function fromMemory<Request, Answer>(): {
  readonly target: 'node';
  readonly request: Codec<Request>;
  readonly answer: Codec<Answer>;
  timeoutMs(request: Request, asked: 'one' | 'all'): number;
} {
  return { target: 'node', request: json(), answer: json(), timeoutMs: (_, asked) => TIMEOUTS_MS[asked] };
}

export interface BackupStep {
  readonly step: keyof SnapshotSteps;
  readonly args: readonly unknown[];
}

export interface NodeUsage {
  readonly connections: number;
  readonly memoryBytes: number;
}

type ConnectionCall =
  | Call<{ readonly list: ConnectionQuery }, ConnectionPage>
  | Call<{ readonly close: string; readonly reason: string }, boolean>;

/** What only a queue's leader knows of its message groups. */
export interface GroupFacts {
  /** Absent unless the groups are ordered. */
  readonly blocked?: number | undefined;
  /** Present if no message seems to have the queue's group header: how many were seen without it. */
  readonly withoutHeader?: number | undefined;
}

/** A node answers only for the queues that it leads. */
export type GroupsCall =
  | Call<
      { readonly ask: 'facts'; readonly queues: readonly ChannelName[] },
      readonly (readonly [ChannelName, GroupFacts])[]
    >
  | Call<{ readonly ask: 'list'; readonly queue: ChannelName; readonly query: GroupQuery }, GroupList | null>;

export type HistoryCall =
  | Call<{ readonly ask: 'points'; readonly key: string }, readonly Point[]>
  | Call<{ readonly ask: 'total'; readonly clientId: string }, readonly Point[]>
  | Call<{ readonly ask: 'rates' }, readonly (readonly [key: string, Rates])[]>
  | Call<
      { readonly ask: 'depths'; readonly keys: readonly string[]; readonly ms: number },
      readonly number[]
    >;

/** Both have ids of routes. `held` is answered with those that a node runs or is about to run, and `status` for each that it runs. */
export type RouteCall =
  | Call<{ readonly held: readonly string[] }, readonly string[]>
  | Call<{ readonly status: readonly string[] }, readonly RouteStatus[]>;

/** Finds entries of a node's audit log. */
export const AUDIT = declareService<Call<AuditQuery, readonly Json<'AuditEntry'>[]>>({
  name: 'ops.audit',
  since: '0.8.0',
  ...fromMemory(),
});

/** Runs one of the `SnapshotSteps` for the partitions that a node leads. */
export const BACKUP = declareService<Call<BackupStep>>({
  name: 'ops.backup',
  since: '0.8.0',
  ...fromMemory(),
});

/** Lists a node's connections, or closes one and says whether it was open. */
export const CONNECTIONS = declareService<ConnectionCall>({
  name: 'ops.connections',
  since: '0.8.0',
  ...fromMemory(),
});

/** Reads the message groups of a node's own queues. */
export const GROUPS = declareService<GroupsCall>({ name: 'ops.groups', since: '0.8.0', ...fromMemory() });

/** Reads the samples of a node's own partitions. */
export const HISTORY = declareService<HistoryCall>({ name: 'ops.history', since: '0.8.0', ...fromMemory() });

/** Returns what a node has found wrong with the progress of its queues and readers. */
export const PROBLEMS = declareService<Call<Record<string, never>, Findings>>({
  name: 'ops.problems',
  since: '0.8.0',
  ...fromMemory(),
});

/** Says which routes a node runs. */
export const ROUTES = declareService<RouteCall>({ name: 'ops.routes', since: '0.8.0', ...fromMemory() });

/** Reports what a node's partitions have used of the storage quotas. */
export const STORAGE_QUOTAS = declareService<Call<Record<string, never>, readonly TallyReport[]>>({
  name: 'ops.storage-quotas',
  since: '0.8.0',
  ...fromMemory(),
});

/** Reads a node's trace, and exchanges the rule of tracing. */
export const TRACE = declareService<Call<TraceQuestion, TraceAnswer>>({
  name: 'ops.trace',
  since: '0.8.0',
  ...fromMemory(),
});

/** Searches a node's trace. */
export const TRACE_SEARCH = declareService<Call<SearchQuestion, SearchAnswer>>({
  name: 'ops.trace-search',
  since: '0.8.0',
  ...fromMemory(),
});

/** Reports a node's open connections and its resident memory. */
export const USAGE = declareService<Call<Record<string, never>, NodeUsage | undefined>>({
  name: 'ops.usage',
  since: '0.8.0',
  isOptional: true,
  ...fromMemory(),
});

/** Starts, reads or ends a node's part of a live watch. */
export const WATCH = declareService<Call<WatchQuestion, WatchAnswer>>({
  name: 'ops.watch',
  since: '0.8.0',
  ...fromMemory(),
});

/** Answers when the controller's leader has stored the declared routes. */
export const ROUTES_DECLARED = declareService<Call<undefined, undefined>>({
  name: 'routes-declared',
  since: '0.8.0',
  target: 'leader',
  request: NOTHING,
  answer: NOTHING,
});
