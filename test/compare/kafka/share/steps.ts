/* Share groups are `share1` and `share2`, and their members `m1` to `m3`. */

/** Each one's index is its number in the protocol. */
export const ACK_TYPES = ['gap', 'accept', 'release', 'reject', 'renew'] as const;
export type AckType = (typeof ACK_TYPES)[number];

export const DEAD_LETTER_TOPIC = 'd';

interface OfMember {
  readonly share: string;
  readonly member: string;
}

interface Poll extends OfMember {
  /** The member also keeps the partitions in which it holds records, as real clients do. */
  readonly from: readonly string[];
  /** It fetches until it has this many records of its one partition. Otherwise it takes all that it can get. */
  readonly take?: number | undefined;
  readonly maxRecords?: number | undefined;
  readonly maxBytes?: number | undefined;
  /** The acquire mode `record_limit`, which `take` implies. */
  readonly isStrict?: boolean | undefined;
  readonly version?: number | undefined;
}

export interface ShareFields {
  /** Without a value, the setting returns to its default. */
  shareConfigure: { share: string; name: string; value?: string | undefined };
  /** A member of the group changes its subscription. */
  shareJoin: OfMember & { topics: readonly string[] };
  /** One that dies loses its connections and times out. One that hangs keeps them, times out and joins again. */
  shareLeave: OfMember & { how?: 'dies' | 'hangs' | undefined };
  /** The member stays in the group. Without `how`, ShareAcknowledge closes its sessions. */
  shareClose: OfMember & { how?: 'by-fetch' | 'disconnects' | 'reopens' | undefined };
  sharePoll: Poll;
  /** Polls with short locks and without a limit for each fetch, renews the first records, and waits until the other locks have expired. */
  shareExpire: Poll & { renews?: number | undefined };
  /** Polls, and has a fetch waiting while a record is sent. */
  shareWait: OfMember & { at: string };
  /** Gives the types in turn to the records that the member holds. With `keep`, a record is left out. */
  shareAck: OfMember & {
    types: readonly (AckType | 'keep')[];
    /** Inside a fetch for no records, inside a poll, or in the request that closes the session. */
    via?: 'fetch' | 'poll' | 'close' | undefined;
  };
  /** Acknowledges one record that the group has received, whoever holds it. `back` counts from the last. */
  shareAckAny: OfMember & { at: string; back: number; type: AckType };
  /** Sends a request of `flaws.ts`. */
  shareFlaw: OfMember & { at: string; flaw: string };
  /** `back` counts from the partition's end. */
  shareReset: { share: string; at: string; back: number };
  shareDeleteOffsets: { share: string; topic: string };
  shareDelete: { share: string };
  /** The group's members, offsets and settings. */
  shareDescribe: { share: string };
}
