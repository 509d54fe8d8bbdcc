import { bodyText, SEQUENCE_DIGITS } from '../client/body.ts';
import { Ledger } from '../client/ledger.ts';
import { phase, type Load, type Phase } from '../load/job.ts';

/** A consumer gives up when nothing arrives for this long. What is missing then counts as lost. */
export const SILENCE_MS_MAX = 15_000;

const FILLER = bodyText().slice(SEQUENCE_DIGITS);

export interface RoundContext {
  readonly port: number;
  /** A name for the round's resources that no other round uses. */
  readonly name: string;
  readonly ledger: Ledger;
  /** Times a phase. `work` resolves with the number of messages that it handled. A phase that sends goes on while `hasMore` is true. */
  readonly timed: (name: string, work: (hasMore: () => boolean) => Promise<number>) => Promise<void>;
}

/** Creates resources, sends and receives messages through a client library, and deletes the resources. */
export type Round = (context: RoundContext) => Promise<void>;

/** Only the library that is measured is imported. */
export function loadOfRound(importRound: () => Promise<{ round: Round }>): Load {
  return async ({ job, label }) => {
    const { round } = await importRound();
    const ledger = new Ledger();
    const phases: Phase[] = [];
    const timed: RoundContext['timed'] = async (name, work) => {
      const [end, last] = [performance.now() + job.seconds * 1000, ledger.sent + job.messagesMax];
      const hasMore = (): boolean => ledger.sent < last && performance.now() < end;
      phases.push(await phase(name, job, () => work(hasMore)));
    };
    await round({ port: job.port, name: `client-${label}`, ledger, timed });
    return { phases, counts: ledger.counts(), drained: true };
  };
}

export function numberedBody(sequence: number): string {
  return String(sequence).padStart(SEQUENCE_DIGITS, '0') + FILLER;
}

/** The number in a body, or -1 if the body is not one that `numberedBody` made. */
export function numberIn(body: string): number {
  const sequence = Number(body.slice(0, SEQUENCE_DIGITS));
  return body === numberedBody(sequence) ? sequence : -1;
}
