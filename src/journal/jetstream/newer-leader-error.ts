import { BrokerError } from '../../core/errors.ts';

/** Another node acquired the leadership before this node could use it. This node must acquire it again. */
export class NewerLeaderError extends BrokerError {
  constructor(what: string) {
    super('unavailable', `A newer leader has taken over ${what}`);
    this.name = 'NewerLeaderError';
  }
}
