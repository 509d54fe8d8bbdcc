import type { NodeStream } from '../core/ports/placement.js';

/** A member of the cluster. */
export interface Member {
  readonly id: string;
  /** What it said of itself with its last sign of life. */
  readonly about?: MemberAbout;
}

/** Plain facts that may be out of date: good for people and for who should ask for a claim, never for who has one. */
export type MemberAbout = Readonly<Record<string, string | number>>;

/** A held claim. `epoch` rises with every change of owner; journals refuse writers of older epochs. */
export interface Claim {
  readonly name: string;
  readonly epoch: number;
  /**
   * False from the moment this node's own clock ends the lease, whatever the node slept through. Until `lost` resolves it may be true
   * again: then nobody else had it meanwhile.
   */
  readonly held: boolean;
  /** What is left of the lease; Infinity where it never ends. */
  readonly leaseLeftMs: number;
  /** Since the last renewal that was granted was asked for. */
  readonly leaseAgeMs: number;
  /** Resolves when the claim is gone, with the reason. */
  readonly lost: Promise<string>;
  release(): Promise<void>;
}

/** Who is there and who owns what. */
export interface Coordinator {
  readonly self: Member;
  members(): readonly Member[];
  /** Has the others hear soon what this member says of itself, and not only with its next sign of life. */
  announce(): void;
  /** Called at each change of the member list. Returns the un-watch. */
  watchMembers(seen: (members: readonly Member[]) => void): () => void;
  /** Called when some claim was given back, or this member's are held again: whoever wants one asks again. Returns the un-watch. */
  watchClaims(seen: () => void): () => void;
  /** Claims `name`, or undefined while another member owns it. */
  claim(name: string): Promise<Claim | undefined>;
  /** The owner of `name`, if any. */
  owner(name: string): Promise<Member | undefined>;
  close(): Promise<void>;
}

/** A credit-controlled stream between nodes. */
export type BusStream = NodeStream;

/** Node-to-node calls. `service` is a name registered with `serve` on the peer. */
export interface Bus {
  request(member: Member, service: string, body: Uint8Array, timeoutMs: number): Promise<Uint8Array>;
  open(member: Member, service: string): Promise<BusStream>;
  serve(service: string, handlers: BusHandlers): () => void;
  close(): Promise<void>;
}

export interface BusHandlers {
  request?(from: Member, body: Uint8Array): Promise<Uint8Array>;
  stream?(from: Member, stream: BusStream): Promise<void>;
}
