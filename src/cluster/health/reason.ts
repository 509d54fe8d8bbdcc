import type { Problem } from '../problems.ts';

/** The most names that one message lists. */
const LISTED_MAX = 3;

/** Why the cluster cannot lose a host, or why that is not known. The message stays the same while the cause lasts. */
export interface Reason extends Problem {
  readonly answer: 'no' | 'unknown';
}

export function no(code: string, message: string): Reason {
  return { answer: 'no', code, message };
}

export function unknown(code: string, message: string): Reason {
  return { answer: 'unknown', code, message };
}

export function answerOf(reasons: readonly Reason[]): 'yes' | Reason['answer'] {
  if (reasons.length === 0) return 'yes';
  return reasons.some(({ answer }) => answer === 'no') ? 'no' : 'unknown';
}

export function listSome(names: readonly (string | number)[]): string {
  const more = names.length - LISTED_MAX;
  return names.slice(0, LISTED_MAX).join(', ') + (more > 0 ? ` and ${more} more` : '');
}
