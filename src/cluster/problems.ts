import type { Member, MemberAbout } from './contract.ts';

/** A heartbeat must fit into the lowest `max_payload`, 4 KiB, so it carries only the first few problems. */
const REPORTED_MAX = 3;
const MESSAGE_CHARS_MAX = 400;

/** Something that an operator must repair. */
export interface Problem {
  /** A stable name in kebab case, such as `partition-missing`. It is also the label of a metric. */
  readonly code: string;
  /** What was found, and what to do about it. */
  readonly message: string;
}

/** The problems that this node has found. Its heartbeat shows them to the other nodes. */
export class NodeProblems {
  readonly #bySubject = new Map<string, Problem>();

  /** Replaces the problem of a subject, such as a partition or a server. Returns true if that changed it. */
  set(subject: string, problem: Problem): boolean {
    const isNew = this.#bySubject.get(subject)?.message !== problem.message;
    this.#bySubject.set(subject, problem);
    return isNew;
  }

  clear(subject: string): void {
    this.#bySubject.delete(subject);
  }

  list(): readonly Problem[] {
    return [...this.#bySubject.values()];
  }

  about(): MemberAbout {
    const reported = this.list()
      .slice(0, REPORTED_MAX)
      .map(({ code, message }) => ({ code, message: message.slice(0, MESSAGE_CHARS_MAX) }));
    return reported.length === 0 ? {} : { problems: JSON.stringify(reported) };
  }
}

/** The problems in a member's last heartbeat. */
export function problemsOf({ about }: Member): readonly Problem[] {
  return JSON.parse(String(about?.['problems'] ?? '[]')) as Problem[];
}
