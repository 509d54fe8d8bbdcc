import type { Position } from './journal.ts';

/** A bug in the broker has broken a rule on which the store relies. No client's input may cause one. */
export class InvariantViolation extends Error {}

/** Reports a broken invariant. It may return, so the caller must skip whatever would spread the damage. */
export type OnViolation = (problem: string) => void;

export const throwViolation: OnViolation = (problem) => {
  throw new InvariantViolation(problem);
};

/** A journal calls this before it uses a position that does not simply follow its last entry. */
export function assertPositionRises(position: Position, logEnd: Position): void {
  if (position < logEnd)
    throwViolation(
      `an entry would be written at position ${position}, before the journal's end at ${logEnd}`,
    );
}
