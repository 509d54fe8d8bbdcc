import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';

/** The pause before each check. A replica that was only behind has caught up by then. */
const CHECK_MS = 10_000;
/** Reads in one check. The chance that none of them reaches a given replica of three is 1 in 16,834. */
const PROBES_MAX = 24;

/** Where a node lists what an operator must repair. */
export interface ProblemList {
  set(subject: string, problem: { readonly code: string; readonly message: string }): unknown;
  clear(subject: string): void;
}

export interface ReplicaProbes {
  readonly isClosed: () => boolean;
  /** Whether every replica of the stream is online and caught up. */
  readonly areAllCurrent: () => Promise<boolean>;
  /** Asks a random replica for a message. Returns the name of its server if it lacks the message. */
  readonly findLacking: (seq: number) => Promise<string | undefined>;
}

interface DamageWatchParts {
  readonly name: string;
  readonly probes: ReplicaProbes;
  readonly clock: Clock;
  readonly log?: Log;
  readonly problems?: ProblemList;
}

/** Names the server whose replica of a stream has lost a message, until it is repaired. It is idle until a read finds a message missing. */
export class DamageWatch {
  readonly #parts: DamageWatchParts;
  /** The message that is being checked. */
  #seq: number | undefined;
  /** The oldest other message that was reported meanwhile. Newer ones are more likely to be missing because of lag. */
  #nextSeq: number | undefined;
  #server: string | undefined;

  constructor(parts: DamageWatchParts) {
    this.#parts = parts;
  }

  /** Records that one replica lacked a message that another had. */
  report(seq: number): void {
    if (this.#seq === undefined) this.#checkLater(seq);
    else if (seq !== this.#seq) this.#nextSeq = Math.min(seq, this.#nextSeq ?? seq);
  }

  #checkLater(seq: number | undefined): void {
    this.#seq = seq;
    if (seq === undefined || this.#parts.probes.isClosed()) return;
    this.#parts.clock.after(CHECK_MS, () => {
      void this.#check(seq)
        .catch(() => seq)
        .then((next) => this.#checkLater(next));
    });
  }

  /** Returns the sequence to check next. */
  async #check(seq: number): Promise<number | undefined> {
    // A server that is stopped or still copying is neither damaged nor repaired.
    if (!(await this.#parts.probes.areAllCurrent())) return seq;
    const server = await this.#findDamaged(seq);
    if (server !== this.#server) this.#announce(server, seq);
    if (server !== undefined) return seq;
    const next = this.#nextSeq;
    this.#nextSeq = undefined;
    return next;
  }

  /** Another replica must return the message afterwards, because it may have been purged from all of them. */
  async #findDamaged(seq: number): Promise<string | undefined> {
    let suspect: string | undefined;
    for (let probes = 0; probes < PROBES_MAX; probes++) {
      const lacking = await this.#parts.probes.findLacking(seq);
      if (lacking === undefined && suspect !== undefined) return suspect;
      suspect = lacking;
    }
    return undefined;
  }

  #announce(server: string | undefined, seq: number): void {
    const { name, problems, log } = this.#parts;
    const subject = `replica of ${name}`;
    this.#server = server;
    if (server === undefined) {
      problems?.clear(subject);
      log?.info('The replicas of a NATS stream agree again on a message', { stream: name, seq });
      return;
    }
    const message = `The NATS server ${server} has lost messages of stream ${name}, which the other replicas still have. Before you restart any other server, stop this one, empty its store_dir and start it again`;
    problems?.set(subject, { code: 'replica-damaged', message });
    log?.warn(message, { server, stream: name, seq });
  }
}
