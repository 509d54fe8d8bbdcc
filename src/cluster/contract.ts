import type { NodeStream } from '../core/ports/placement.ts';

/** A member of the cluster. */
export interface Member {
  readonly id: string;
  /** What the member reported about itself in its last heartbeat. */
  readonly about?: MemberAbout;
}

/** Possibly stale facts. Use them for display and to pick candidates, never to decide who leads. */
export type MemberAbout = Readonly<Record<string, string | number>>;

/** An acquired leadership. `epoch` rises with each new leader, and journals fence out older epochs. */
export interface AcquiredLeadership {
  readonly name: string;
  readonly epoch: number;
  /**
   * False as soon as the node lease expires on this node's own clock, even across a suspend. It may become
   * true again before `lost` resolves, which means that no other node led in between.
   */
  readonly held: boolean;
  /** The time left on the node lease, or Infinity if it never expires. */
  readonly leaseLeftMs: number;
  /** The time since the last successful renewal was requested. */
  readonly leaseAgeMs: number;
  /** Resolves with the reason when the leadership is lost. */
  readonly lost: Promise<string>;
  release(): Promise<void>;
}

/** One term of a member's node lease. `revision` is that of a heartbeat in the term. */
export interface LeaseTerm {
  readonly id: string;
  readonly term: number;
  readonly revision: number;
}

/** One of this node's heartbeats, read back from NATS. `storedAt` is the Unix time in ms on the NATS server that stored it. */
export type HeartbeatWatcher = (about: MemberAbout, storedAt: number) => void;

/** Tracks the cluster's members and leaders. */
export interface Coordinator {
  readonly self: Member;
  /** Whether the node lease is valid now. Absent if it never expires. */
  readonly hasLease?: boolean;
  /** This node's term. Its revision is valid only while the node lease is. */
  readonly leaseTerm: LeaseTerm;
  /** Whether another member's term is over for good. It ends a term that has expired. */
  hasEnded(term: LeaseTerm): Promise<boolean>;
  members(): readonly Member[];
  /** Returns an unwatch function. Absent if there are no heartbeats. */
  watchOwnHeartbeats?(seen: HeartbeatWatcher): () => void;
  /** Calls `seen` with each heartbeat of another member. Returns an unwatch function. Absent if there are no heartbeats. */
  watchReports?(seen: (member: Member) => void): () => void;
  /** Publishes this member's report soon, without waiting for its next heartbeat. */
  announce(): void;
  /** Calls `seen` whenever the member list changes. Returns an unwatch function. */
  watchMembers(seen: (members: readonly Member[]) => void): () => void;
  /** Calls `seen` when a leadership is released or the node lease recovers. Returns an unwatch function. */
  watchLeaderships(seen: () => void): () => void;
  /** Acquires the leadership of `name`. Resolves to undefined if another member holds it. Rejects until `members` has been loaded, also after a lost term. */
  acquire(name: string): Promise<AcquiredLeadership | undefined>;
  /** The leader of `name`, if any. */
  leaderOf(name: string): Promise<Member | undefined>;
  /**
   * For how long another member is expected to keep the leadership of `name`, unless it resigns or leaves. The answer comes
   * from local state, and is 0 if in doubt.
   */
  ledForMs?(name: string): number;
  close(): Promise<void>;
}

/** A credit-controlled stream between nodes. */
export type BusStream = NodeStream;

/** Every bus answers requests for this service, with no bytes. */
export const PING_SERVICE = 'bus.ping';

/** Node-to-node calls. `service` is a name registered with `serve` on the peer. */
export interface Bus {
  /** Requests to one service of one node arrive in order, if at all. */
  request(member: Member, service: string, body: Uint8Array, timeoutMs: number): Promise<Uint8Array>;
  open(member: Member, service: string): Promise<BusStream>;
  serve(service: string, handlers: BusHandlers): () => void;
  close(): Promise<void>;
}

export interface BusHandlers {
  request?(from: Member, body: Uint8Array): Promise<Uint8Array>;
  stream?(from: Member, stream: BusStream): Promise<void>;
}
