import { BrokerError } from '../errors.ts';

/**
 * Whether this node leads the partition. The journal itself rejects a fenced leader's appends, so this guards
 * only answers from memory. Every operation checks it, so it must be cheap.
 */
export interface Leadership {
  /** False as soon as another node may have taken over, even if this process was suspended meanwhile. */
  readonly held: boolean;
}

/** For a broker that is the only user of its journal. */
export const UNCONTESTED: Leadership = { held: true };

/** The node was not the leader, or stopped being the leader during the call. The call may have begun to take effect. */
export class NotLeader extends BrokerError {}

export function notLeader(): BrokerError {
  return new NotLeader('unavailable', 'This node is not the leader at the moment. Try again');
}
