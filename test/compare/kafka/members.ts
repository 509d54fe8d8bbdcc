import type { Client } from './client.ts';
import type { Claim, StepOf } from './steps.ts';

/** Longer than any script, so that no member is ever timed out. */
export const MEMBER_TIMEOUT_MS = 600_000;

/** Who a request says that it comes from. */
export interface Identity {
  readonly client: Client;
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly generationIdOrMemberEpoch: number;
}

export interface Holding {
  readonly at: string;
  readonly member: string;
  /** How the view names the member. */
  readonly recipient: string;
}

/** The members of one group that speak one protocol. */
export interface Members {
  join(step: StepOf<'join'>): Promise<void>;
  heartbeat(step: StepOf<'heartbeat'>): Promise<void>;
  leave(step: StepOf<'leave'>): Promise<void>;
  /** Makes the group stable, and returns who reads which partition. */
  settle(): Promise<Holding[]>;
  describe(): Promise<void>;
  identityOf(member: string, claim?: Claim): Identity;
  /** Removes all members. */
  close(): Promise<void>;
}
