import type { Broker } from '../../../src/core/broker-api.ts';
import { BrokerError, type ErrorKind } from '../../../src/core/errors.ts';
import type { SendOutcome } from '../../../src/core/queue-types.ts';
import { Violation } from '../history.ts';
import type { Member } from './member.ts';
import type { PartitionedWorld } from './world.ts';

const POLL_MS = 30;

interface Open {
  readonly what: string;
  readonly member: Member;
  readonly giveUp: () => void;
}

/** Tracks the calls of all clients. Every call must end, and may fail only with a retryable error. */
export class Calls {
  readonly #world: PartitionedWorld;
  readonly #open = new Set<Open>();
  #running = 0;

  constructor(world: PartitionedWorld) {
    this.#world = world;
  }

  /** Describes something that is still pending, or is undefined when all clients are done. */
  get waiting(): string | undefined {
    this.giveUpOnEnded();
    const [first] = this.#open;
    if (first !== undefined) return `${first.what} at ${first.member.name} has no answer`;
    return this.#running > 0 ? 'a client is not done' : undefined;
  }

  /** Ends the calls to processes that have ended. */
  giveUpOnEnded(): void {
    for (const open of this.#open) if (open.member.process.clock.ended) open.giveUp();
  }

  /** Runs a client's work, and fails the simulation if it rejects. */
  supervise(work: Promise<unknown>): void {
    this.#running++;
    work.then(
      () => this.#running--,
      (error: unknown) => this.#world.fail(error),
    );
  }

  /** Resolves with a random node that is serving, as soon as there is one. */
  async anyMember(): Promise<Member> {
    for (;;) {
      const members = this.#world.members.filter(({ answers }) => answers);
      if (members.length > 0) return members[this.#world.random.below(members.length)] as Member;
      await this.pause(POLL_MS);
    }
  }

  /** Makes the call in this tick. Resolves with undefined if its outcome is unknown. */
  make<T>(member: Member, what: string, call: (broker: Broker) => Promise<T>): Promise<T | undefined> {
    const world = this.#world;
    if (!member.answers) return Promise.resolve(undefined);
    world.tell(`${member.name} is asked: ${what}`);
    return new Promise((resolve, reject) => {
      const end = (answer: T | undefined, how: string): void => {
        if (!this.#open.delete(open)) return;
        world.tell(`${member.name} ${how}: ${what}`);
        resolve(member.process.clock.ended ? undefined : answer);
      };
      const open = { what, member, giveUp: () => end(undefined, 'is gone') };
      this.#open.add(open);
      call(member.node.broker).then(
        (answer) => end(answer, 'answers'),
        (error: unknown) => (isRetryable(error) ? end(undefined, String(error)) : reject(wrong(what, error))),
      );
    });
  }

  pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#world.time.after(ms, resolve));
  }
}

/** Turns a rejection with one of these kinds into the result `refused`. */
export function orRefusal<T>(answer: Promise<T>, ...kinds: readonly ErrorKind[]): Promise<T | 'refused'> {
  return answer.catch((error: unknown) => {
    if (error instanceof BrokerError && kinds.includes(error.kind)) return 'refused' as const;
    throw error;
  });
}

/** Whether a send to an existing queue was confirmed. Throws if it failed with an error that is not retryable. */
export function isStored(outcome: SendOutcome | undefined, what: string): boolean {
  if (outcome?.ok === false && !isRetryable(outcome.error)) throw wrong(what, outcome.error);
  return outcome?.ok === true;
}

function isRetryable(error: unknown): boolean {
  return error instanceof BrokerError && (error.kind === 'unavailable' || error.kind === 'draining');
}

function wrong(what: string, error: unknown): Error {
  const violation = new Violation(`${what} is answered with ${String(error)}`);
  violation.cause = error;
  return violation;
}
