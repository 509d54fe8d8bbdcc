// What a queue's leader can read of its message groups. The results cross nodes as JSON.
import type { NamedConsumer } from './waiting-types.ts';

/** Most groups in one list. */
export const GROUPS_LISTED_MAX = 1_000;

export interface GroupQuery {
  /** Only the groups whose ids contain this text. The group with exactly this id comes first. */
  readonly search: string;
  readonly max: number;
}

/** The first message of a group that is in flight, or waits for its redelivery. Times are Unix ms. */
export interface HeldMessage extends NamedConsumer {
  readonly state: 'in-flight' | 'delayed';
  /** Absent for a large message that is only on disk. */
  readonly messageId: string | undefined;
  readonly deliveries: number;
  /** When its lease began, if that is known. */
  readonly since: number | undefined;
  /** When its lease or its delay ends by itself. */
  readonly until: number | undefined;
}

export interface GroupSummary {
  /** As clients name it. */
  readonly id: string;
  readonly ready: number;
  /** How many of `ready` wait for an earlier message, or for the holder of the group's lock. */
  readonly blocked: number;
  readonly inFlight: number;
  readonly delayed: number;
  /** Of its first ready message or of `held`; 0 = it has neither. */
  readonly oldestAgeMs: number;
  readonly held: HeldMessage | undefined;
  readonly lock: (NamedConsumer & { readonly until: number }) | undefined;
}

export interface GroupList {
  /** The protocol's word for a group. */
  readonly term: string;
  /** Those with the most blocked messages first, then those with the most ready ones. */
  readonly groups: readonly GroupSummary[];
  /** The groups that match the search. */
  readonly total: number;
  /** Ready messages that belong to no group. */
  readonly ungrouped: number;
  /** Ready messages whose `groupKey` has not been read yet. */
  readonly unsorted: number;
}

/** What the newest messages of a queue with a `groupKey` show. */
export interface KeySample {
  /** Whether one of them has a key. If so, the other fields say nothing. */
  readonly hasKey: boolean;
  /** The sequences of those that have none. */
  readonly keyless: readonly number[];
}

/** Reads one queue's message groups, and changes no delivery. */
export interface QueueGroups {
  /** The same object for as long as the queue exists under this leadership. */
  readonly identity: object;
  /** The sum of `GroupSummary.blocked` over all groups. */
  countBlocked(): Promise<number>;
  list(query: GroupQuery): Promise<GroupList>;
  /** It does not decode messages up to the sequence `keylessUpTo` again. */
  sampleKeys(keylessUpTo: number): KeySample;
}
