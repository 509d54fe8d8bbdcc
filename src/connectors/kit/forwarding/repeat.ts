import { BrokerError } from '../../../core/errors.ts';

/** How many leaders or links may fail during one request. Each attempt waits for a leader by itself. */
const REPEATS_MAX = 4;

/** For what the cluster does not number: forwarded requests, purges and takes. Repeats one that loses its leader, which must be harmless. */
export async function repeatIfInterrupted<T>(attempt: (isRepeat: boolean) => Promise<T>): Promise<T> {
  for (let repeats = 0; ; repeats++) {
    try {
      return await attempt(repeats > 0);
    } catch (caught) {
      if (BrokerError.from(caught).errorCode !== 'outcome-unknown' || repeats === REPEATS_MAX) throw caught;
    }
  }
}
