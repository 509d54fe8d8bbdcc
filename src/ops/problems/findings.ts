// What a node has found by comparing its samples. Findings cross nodes as JSON, so a released field must keep its meaning.
import type { ChannelName } from '../../core/channel-name.ts';
import type { DropReason } from '../../core/drop-reasons.ts';
import type { NamedConsumer } from '../../core/waiting-types.ts';
import type { AssignedPartition } from '../../connectors/kit/resources/reader-samples.ts';
import type { Refusal } from '../security/recent-refusals.ts';
import type { ClientFailure, MemberFailure, Place } from '../../core/ports/setbacks.ts';

interface BaseFacts extends NamedConsumer {
  /** When the node first saw it, in message time. It may have begun earlier. */
  readonly since: number;
  readonly waiting?: number;
  readonly messageId?: string | undefined;
  readonly group?: string | undefined;
  /** Of a client that has no lasting connection, or several, as a group's member does. */
  readonly address?: string;
}

interface BacklogFacts extends BaseFacts {
  /** The messages that are held up. */
  readonly waiting: number;
}

export type PartitionName = Pick<AssignedPartition, 'topic' | 'partition'>;

/** What a backlog runs into first, and when. */
export interface Forecast {
  readonly limit: 'length limit' | 'size limit' | 'time to live' | 'retention';
  readonly effect: 'drop' | 'dead-letter' | 'refuse';
  readonly inMs: number;
}

/** `user` is empty for a storage quota, which refuses everybody, and `detail` is its name. A full queue has no `detail`. */
export interface RefusalFacts extends Omit<Refusal, 'cause'> {
  readonly cause: Refusal['cause'] | 'storage-quota' | 'queue-full';
  /** A channel that a storage quota has kept a message from. */
  readonly channel?: ChannelName | undefined;
}

/** The facts of each problem that is judged by progress. */
export interface FactsByCode {
  /** `held`: it keeps its deliveries. `failing`: it takes them, and they come back. `unread`: it has stopped reading a log. */
  'consumer-stalled': BacklogFacts & { readonly cause: 'held' | 'failing' | 'unread'; readonly held: number };
  /** `locked`: the holder of the group's lock takes no message. */
  'group-blocked': BacklogFacts & {
    readonly cause: 'held' | 'failing' | 'locked';
    readonly groupTerm: string;
    readonly deliveries: number;
  };
  'partition-blocked': BacklogFacts &
    PartitionName &
    Pick<AssignedPartition, 'offset' | 'member'> & { readonly isHeld: boolean };
  'redelivery-loop': BacklogFacts & { readonly deliveries: number };
  'falling-behind': BacklogFacts & {
    readonly place?: PartitionName | undefined;
    readonly growthPerMinute: number;
    readonly consumedPerMinute: number;
    readonly forecast: Forecast | undefined;
    /** The queue's other problem that explains the growth. There is always a `forecast` then. */
    readonly cause?: 'group-blocked' | 'consumer-stalled' | undefined;
  };
  'messages-dropped': BaseFacts & {
    /** For a drop outside a user's queue. `channel` is absent where only a trace can tell. */
    readonly outside?: { readonly channel: ChannelName | undefined; readonly detail: string | undefined };
    readonly place?: PartitionName | undefined;
    readonly reason: DropReason;
    readonly count: number;
  };
  'senders-refused': BaseFacts & RefusalFacts;
  'delivery-failing': BacklogFacts & { readonly target: string; readonly error: string };
  'group-rebalancing': BaseFacts & Pick<MemberFailure, 'host' | 'reason'>;
  'client-reconnecting': BaseFacts & ClientFailure;
}

export type WatchedCode = keyof FactsByCode;

export interface Finding<Code extends WatchedCode = WatchedCode> {
  readonly code: Code;
  /** See `queueKey`, `logKey`, `readerKey`, `CHANNEL_KEY` and `BROKER_KEY`. */
  readonly subject: string;
  /** Whoever is shown the finding must be allowed to read this. */
  readonly source: Pick<Place, 'kind' | 'channel'>;
  readonly facts: FactsByCode[Code];
}

export interface Findings {
  readonly findings: readonly Finding[];
  /** The subjects whose consumers come at intervals, and are not overdue. */
  readonly resting: readonly string[];
}

/** The subject of the findings that belong to no resource. Only administrators see them. */
export const BROKER_KEY = 'broker';

/** The subject of a finding about whatever resource its source names. That resource need not exist. */
export const CHANNEL_KEY = 'channel';

export function queueKey(channel: ChannelName): string {
  return `queue:${channel}`;
}

export function logKey(channel: ChannelName): string {
  return `log:${channel}`;
}

/** Also the subject of any other resource that has no queue or log of its own. */
export function readerKey({ kind, id }: { readonly kind: string; readonly id: string }): string {
  return `${kind}:${id}`;
}
