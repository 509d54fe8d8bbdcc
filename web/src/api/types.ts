// The console's names for the responses of the admin API. Times are Unix milliseconds, and rates are per second.
import type * as api from './gen/responses.ts';

export type {
  LogEvent,
  Message,
  MessageGroup,
  MessageGroupList,
  MessageEvent as TraceEvent,
  Overview,
  Problem,
  ProblemList,
  Protocols,
  ResourceDetail,
  ResourceKind as Kind,
  ResourceSearchPage as ResourceList,
  ResourceStats as Stats,
  ResourceSummary as Resource,
  Topology,
  Trace,
  TracedMessage,
  TraceSettings,
  Waiting,
  WatchedMessage,
  WatchLine,
} from './gen/responses.ts';

export type Pairs = Readonly<Record<string, string>>;
export type Related = api.ResourceDetail['related'][number];
export type Field = api.ResourceKind['fields'][number];
export type KindPresentation = api.Protocols['protocols'][number]['kinds'][number];
export type SendOption = NonNullable<KindPresentation['sendOptions']>[number];
export type HistoryPoint = api.History['points'][number];
export type TopologyNode = api.Topology['nodes'][number];
export type TopologyEdge = api.Topology['edges'][number];

/** One step of browsing or searching. Without a cursor, it is the last. */
export type MessageStep = api.BrowsePage & Partial<api.SearchStep>;

export interface MessageFilter {
  readonly text?: string;
  readonly fields?: Pairs;
  readonly attributes?: Pairs;
}
