/*
 * Names in a script say what they stand for:
 * - Topics are letters, and `a1` is partition 1 of topic `a`. Topic `c` can be compacted, and `d` takes dead letters.
 * - Producers are `plain`, `idem1` or `tx1a`. `tx1a` and `tx1b` share the transactional id `tx1`, so they fence each other.
 * - Members are `classic1` or `consumer1`, after their protocol. With the ending `s`, they are static.
 */
import { withoutOneField } from '../../support/harness/scripts.ts';
import type { ShareFields } from './share/steps.ts';

type Settings = Readonly<Record<string, string>>;

/** Who a member claims to be, if not itself: in an earlier or a later generation, or the process that it has replaced. */
export type Claim = 'stale' | 'previous' | 'ahead' | 'replaced';

interface OfMember {
  readonly group: string;
  readonly member: string;
}

interface OfOffsets {
  readonly group: string;
  /** Without one, the request comes from outside the group. */
  readonly member?: string | undefined;
  readonly claim?: Claim | undefined;
}

interface Fields extends ShareFields {
  createTopic: { topic: string; partitions: number; settings?: Settings | undefined };
  deleteTopic: { topic: string };
  addPartitions: { topic: string; count: number };
  /** Without a value, the setting returns to its default. */
  configure: { topic: string; name: string; value?: string | undefined };
  /** `back` counts from the partition's end, so -1 is beyond it. */
  deleteRecords: { at: string; back: number };
  /** Lets retention delete all records. */
  applyRetention: { topic: string };
  /** Compacts the topic `c`. */
  compact: object;

  /** With `isBump`, the producer keeps its id and takes a new epoch, as it does after an error. */
  init: { producer: string; isBump?: boolean | undefined };
  /** Each batch is a list of times, one for each record. It goes to all partitions in one request, and the requests are pipelined. */
  send: {
    producer: string;
    to: readonly string[];
    batches: readonly (readonly number[])[];
    flaw?: 'gap' | 'old-epoch' | 'not-added' | 'no-key' | 'large' | undefined;
    isGzip?: boolean | undefined;
    /** The records share this many keys. Otherwise each has its own. */
    keys?: number | undefined;
    /** So many dots follow the value of each batch's first record. */
    padding?: number | undefined;
    acks?: number | undefined;
    version?: number | undefined;
    /** As a client with old metadata does. */
    isToAnyNode?: boolean | undefined;
  };
  /** Repeats the batch that the producer sent `back` batches before its last. */
  resend: { producer: string; back: number };
  end: { producer: string; commits: boolean };
  /** Begins a transaction with a short time-out, and waits until the broker has aborted it. */
  timeOut: { producer: string; at: string };

  fetch: {
    from: readonly string[];
    back: number;
    isCommitted?: boolean | undefined;
    maxBytes?: number | undefined;
    version?: number | undefined;
  };
  /** From now on, a reader always has a Fetch waiting. */
  follow: { at: string; isCommitted?: boolean | undefined };
  /** A negative time is one of the special timestamps of ListOffsets. */
  lookUp: { at: string; time: number; isCommitted?: boolean | undefined };

  join: OfMember & {
    topics: readonly string[];
    /** These four are for classic members. With `pauses`, a new one does not yet come back with the id that it is given. */
    protocols?: readonly string[] | undefined;
    version?: number | undefined;
    pauses?: boolean | undefined;
    /** A new process takes the place of a static member, which has not left. */
    isRestart?: boolean | undefined;
  };
  sync: OfMember;
  heartbeat: OfMember & { claim?: Claim | undefined };
  /** An administrator can remove a static member, and a static member of the consumer protocol can leave for a restart. */
  leave: OfMember & { how?: 'removed' | 'for-restart' | undefined };
  /** All members do what their clients would, until the group is stable. */
  settle: { group: string };
  /** Settles the group. Each member then reads its partitions from their offsets, and commits, in the producer's transaction if there is one. */
  consume: { group: string; isCommitted?: boolean | undefined; producer?: string | undefined };
  commit: OfOffsets & {
    at: readonly string[];
    offset: number;
    metadata?: string | undefined;
    producer?: string | undefined;
  };
  /** Without `at`, it asks for all. */
  fetchOffsets: OfOffsets & { at?: readonly string[] | undefined; isStable?: boolean | undefined };
  deleteOffsets: { group: string; at: readonly string[] };
  deleteGroup: { group: string };
  describeGroup: { group: string };

  /** Reads all records, offsets, groups, producers and transactions. */
  audit: object;
}

export type StepOf<Name extends keyof Fields> = { readonly do: Name } & Readonly<Fields[Name]>;
export type Step = { [Name in keyof Fields]: StepOf<Name> }[keyof Fields];

export const isTransactional = (producer: string): boolean => producer.startsWith('tx');
export const transactionOf = (producer: string): string => producer.slice(0, -1);
export const isClassic = (member: string): boolean => member.startsWith('classic');
export const isStatic = (member: string): boolean => member.endsWith('s');

const OPTIONAL = new Set([
  ...['settings', 'isBump', 'flaw', 'isGzip', 'acks', 'version', 'isToAnyNode', 'isCommitted', 'maxBytes'],
  ...['protocols', 'pauses', 'isRestart', 'claim', 'how', 'metadata', 'isStable'],
  ...['keys', 'take', 'maxRecords', 'isStrict', 'renews', 'via'],
]);

export function* simpler(step: Step): Generator<Step> {
  const needsSettings = step.do === 'createTopic' && /[cd]/.test(step.topic);
  if (needsSettings || step.do === 'shareFlaw') return;
  yield* withoutOneField(
    step,
    Object.keys(step).filter((field) => !OPTIONAL.has(field)),
  );
  for (const [field, value] of Object.entries(step))
    if (Array.isArray(value) && value.length > 1)
      for (const part of [value.slice(0, 1), value.slice(1)]) yield { ...step, [field]: part };
}
