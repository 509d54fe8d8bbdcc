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
  /** The limit that the waiting messages will run into. */
  readonly forecast?: Forecast | undefined;
}

interface BacklogFacts extends BaseFacts {
  /** The messages that are held up. */
  readonly waiting: number;
}

/** What is known about deliveries that keep coming back. A node of 0.8.0 sends none of it. */
interface FailureFacts {
  /** The acknowledgements meanwhile: of other messages, or by other consumers. They show which of the two is at fault. */
  readonly othersAcknowledged?: number;
  /** The delivery limit, if a message is dropped there. */
  readonly droppingLimit?: number | undefined;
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
  /** The messages that a full queue has refused, if it has counted them. */
  readonly count?: number | undefined;
}

/** The facts of each problem that is judged by progress. */
export interface FactsByCode {
  /** `held`: it keeps its deliveries. `failing`: it takes them, and they come back. `unread`: it has stopped reading a log. */
  'consumer-stalled': BacklogFacts &
    FailureFacts & {
      readonly cause: 'held' | 'failing' | 'unread';
      readonly held: number;
      readonly returned?: number;
      /** An operator has moved or discarded all that it holds. */
      readonly isTaken?: true;
    };
  /** `locked`: the holder of the group's lock takes no message. */
  'group-blocked': BacklogFacts &
    FailureFacts & {
      readonly cause: 'held' | 'failing' | 'locked';
      readonly groupTerm: string;
      readonly deliveries: number;
    };
  'partition-blocked': BacklogFacts &
    PartitionName &
    Pick<AssignedPartition, 'offset' | 'member'> & {
      readonly isHeld: boolean;
      /** How often the member has fetched that offset again. */
      readonly repeats?: number | undefined;
      /** Meanwhile it has committed records in other partitions. */
      readonly hasOtherProgress?: boolean;
      /** Its further blocked partitions in this topic. `waiting` includes theirs. */
      readonly further?: number;
    };
  'redelivery-loop': BacklogFacts & FailureFacts & { readonly deliveries: number };
  'falling-behind': BacklogFacts & {
    /** The partition with the most lag. `consumer` and `address` are then those of its member. */
    readonly place?: PartitionName | undefined;
    readonly growthPerMinute: number;
    readonly consumedPerMinute: number;
    /** The queue's other problem that explains the growth, and gets its `forecast`. */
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
  'delivery-failing': BacklogFacts & {
    readonly target: string;
    readonly error: string;
    /** See `FailingTarget`. */
    readonly dropsInMs?: number | undefined;
    readonly dropped?: number;
    /** It is no problem of its own, and only explains why a subscription is `unconfirmed`. */
    readonly isConfirmation?: true;
  };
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

export function isFailedConfirmation(finding: Finding): finding is Finding<'delivery-failing'> {
  return 'isConfirmation' in finding.facts;
}
