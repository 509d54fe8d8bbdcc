import type { ClientFailure } from '../../../core/ports/setbacks.ts';
import type { FactsByCode } from '../findings.ts';
import type { NodeJudge, NodeMoment, Placed } from './judge.ts';
import { Recurrences } from './recurrences.ts';

type Facts = FactsByCode['client-reconnecting'];

/** Finds the clients whose connections or logins keep failing in the same way. */
export class ReconnectingClients implements NodeJudge<Facts> {
  readonly #recurrences = new Recurrences<ClientFailure>(() => true);

  judge({ now, clientFailures }: NodeMoment): readonly Placed<Facts>[] {
    const wrong = new Set([...clientFailures.values()].filter(isWrongLogin).map(({ address }) => address));
    // A wrong login is noted when it is checked, and again when its connection is refused.
    const failures = [...clientFailures].filter(
      ([, { cause, address }]) => cause !== 'refused-login' || !wrong.has(address),
    );
    return this.#recurrences
      .update(failures, now)
      .map(({ last, since }) => ({ place: undefined, facts: { ...last, since } }));
  }
}

function isWrongLogin({ cause }: ClientFailure): boolean {
  return cause === 'wrong-login';
}
