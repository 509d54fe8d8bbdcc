import type { Log } from '../../base/log.ts';
import { within } from '../../base/within.ts';
import type { Bus, Coordinator, MemberAbout } from '../contract.ts';
import type { NodeProblems } from '../problems.ts';
import { ClockSamples, type Offsets } from './clock-samples.ts';
import { JUMP_MS, type MessageClock } from './message-clock.ts';

/** A node whose clock differs from the majority's by more than this leads nothing. */
export const CLOCK_TOLERANCE_MS = 5_000;
/** How long a node waits for other nodes before NATS alone may confirm its clock. The NATS server may share that clock. */
export const ALONE_MS = 60_000;
/** How long a start waits for the first comparison. After that the node serves, with expiry suspended until there is one. */
const FIRST_VOTE_MS = 2_000;
const SUBJECT = 'clock';

export interface GuardParts {
  readonly coordinator: Coordinator;
  readonly bus: Pick<Bus, 'request' | 'serve'>;
  readonly problems: NodeProblems;
  /** Whether the store is spread over several hosts, so that a node that starts alone can expect others. */
  readonly expectsPeers: boolean;
  /** Whether this node leads the controller partition, which it can give up only by a restart. */
  readonly leadsController: () => boolean;
  readonly restart: (reason: string) => void;
  readonly log: Log;
}

/** Compares this node's clock with the others', and decides its message time, whether it may lead, and whether anything expires (docs/adr/0074). */
export class ClockGuard {
  readonly clock: MessageClock;
  readonly #voted: PromiseWithResolvers<void> = Promise.withResolvers();
  #samples: ClockSamples | undefined;
  #problem: 'clock-wrong' | 'clock-no-majority' | undefined;
  /** This machine's clock minus the others'. */
  #offsetMs: number | undefined;
  /** Whether message time is derived from a time that the cluster has confirmed, on this node or on another node. */
  #isAgreed = false;
  /** Whether the last majority was against this machine's clock. */
  #wasOutvoted = false;
  /** Whether NATS may confirm the clock only after `ALONE_MS`. */
  #awaitsPeers = false;
  #aloneSince: number | undefined;
  #hasStarted = false;
  /** How far the time has been set back since the start. The deadlines in memory stay that far ahead until the node has restarted. */
  #setBackMs = 0;

  constructor(clock: MessageClock) {
    this.clock = clock;
  }

  get mayLead(): boolean {
    return this.#problem !== 'clock-wrong';
  }

  /** For this node's heartbeat. Nodes of other versions read these fields. */
  about(): MemberAbout {
    return {
      monotonicMs: Math.round(this.clock.monotonicMs()),
      ...(this.#isAgreed && { agreedMs: this.clock.now() }),
      ...(this.#offsetMs !== undefined && { clockOffsetMs: this.#offsetMs }),
    };
  }

  /** Open no partition before this resolves. */
  async start(parts: GuardParts): Promise<void> {
    const { clock } = this;
    const samples: ClockSamples = new ClockSamples({
      ...parts,
      clock,
      agreedMs: () => (this.#isAgreed ? clock.now() : undefined),
      changed: () => this.#update(samples.offsets(), parts),
    });
    this.#samples = samples;
    this.#setBackMs = 0;
    this.#awaitsPeers = parts.expectsPeers;
    clock.expirySuspendedAt = clock.now();
    parts.coordinator.announce();
    await within(clock, FIRST_VOTE_MS, this.#voted.promise);
    this.#hasStarted = true;
  }

  stop(): void {
    this.#samples?.close();
  }

  #update(offsets: Offsets, parts: GuardParts): void {
    const problem = this.#problem;
    const { correctionMs } = this.clock;
    this.#vote(offsets);
    const isSetBack = this.#hasStarted && this.clock.correctionMs < correctionMs - 2 * CLOCK_TOLERANCE_MS;
    if (isSetBack) this.#setBackMs += correctionMs - this.clock.correctionMs;
    this.clock.doubtMs = this.#setBackMs + (this.#isAgreed ? 0 : this.#doubtOf(offsets));
    if (this.#isAgreed || this.#problem !== undefined || this.#aloneSince !== undefined)
      this.#voted.resolve();
    if (this.#problem !== problem) this.#report(parts);
    if (!this.mayLead && parts.leadsController())
      parts.restart("This node's clock differs from the majority's");
    // Restart if message time was set far back, because every deadline in memory would be late by the size of the
    // correction.
    else if (isSetBack) parts.restart("This node's time was set back to the cluster's");
  }

  #vote(offsets: Offsets): void {
    const { peers, silent, nats } = offsets;
    const clocks = [0, ...peers];
    const voters = clocks.length + silent;
    const middle = median(clocks);
    const agreeing = clocks.filter((offset) => isClose(offset - middle)).length;
    const aloneSince = this.#aloneSince;
    this.#aloneSince = undefined;
    if (voters === 1 && nats !== undefined) {
      this.#offsetMs = Math.round(0 - nats);
      const isKnownWrong = this.#wasOutvoted && !isClose(this.clock.correctionMs);
      if (isClose(nats) && !isKnownWrong) this.#followNats(offsets, aloneSince);
      else this.#dispute(offsets);
    } else if (voters > 1 && agreeing > voters / 2) {
      // Report the distance from the agreeing peers only. The median of all clocks may be this node's own, which would hide
      // that distance.
      this.#offsetMs = Math.round(0 - median(peers.filter((offset) => isClose(offset - middle))));
      this.#followMajority(middle);
    } else if (agreeing < clocks.length) {
      this.#offsetMs = Math.round(0 - median(peers));
      if (agreeing + silent > voters / 2) this.#awaitAnswers(offsets, true);
      else this.#dispute(offsets);
    } else this.#awaitAnswers(offsets, false);
  }

  #followMajority(offset: number): void {
    // Two thresholds, so that a clock near the limit does not move partitions back and forth.
    this.#wasOutvoted = Math.abs(offset) > CLOCK_TOLERANCE_MS - (this.mayLead ? 0 : JUMP_MS);
    this.#confirm(this.#wasOutvoted ? offset : 0);
  }

  #followNats({ floor }: Offsets, aloneSince: number | undefined): void {
    const { clock } = this;
    if (!this.#isAgreed) this.#advanceTo(floor);
    if (!isClose(clock.correctionMs)) {
      this.#awaitsPeers = true;
      this.#problem = 'clock-no-majority';
    }
    this.#aloneSince = aloneSince ?? clock.monotonicMs();
    if (!this.#awaitsPeers || clock.monotonicMs() - this.#aloneSince >= ALONE_MS) {
      this.#wasOutvoted = false;
      this.#confirm(0);
      return;
    }
    this.#isAgreed = false;
    this.#advanceTo(0);
    clock.expirySuspendedAt ??= clock.now();
  }

  /**
   * Waits for the nodes that have not answered, because they may still make a majority. They usually answer in a moment, so
   * the problem is reported only after `ALONE_MS`.
   */
  #awaitAnswers(offsets: Offsets, isDisputed: boolean): void {
    const { clock } = this;
    if (isDisputed) clock.expirySuspendedAt ??= clock.now();
    if (!this.#isAgreed) this.#advanceTo(offsets.floor);
    if (clock.now() - (clock.expirySuspendedAt ?? Infinity) >= ALONE_MS) this.#dispute(offsets);
  }

  /** Without a majority, a node keeps the agreed time, takes it from another node, or guesses. */
  #dispute({ peers, nats, agreed, floor }: Offsets): void {
    this.#problem = 'clock-no-majority';
    this.clock.expirySuspendedAt ??= this.clock.now();
    if (this.#isAgreed) return;
    this.#isAgreed = agreed !== undefined;
    if (agreed !== undefined) this.#correct(agreed);
    else this.#advanceTo(Math.max(floor, median([0, ...peers, ...(nats === undefined ? [] : [nats])])));
  }

  #confirm(offset: number): void {
    this.#problem = offset === 0 ? undefined : 'clock-wrong';
    this.#isAgreed = true;
    this.#awaitsPeers = false;
    this.#correct(offset);
    this.clock.expirySuspendedAt = undefined;
  }

  /** How far the guess is ahead of the earliest time that any clock suggests. */
  #doubtOf({ peers, nats = 0, floor }: Offsets): number {
    const doubtMs = Math.round(this.clock.correctionMs - Math.max(floor, Math.min(0, nats, ...peers)));
    return doubtMs > CLOCK_TOLERANCE_MS ? doubtMs : 0;
  }

  /** Applies a guessed offset, but only forwards, because a message whose timestamp is too early would expire too early. */
  #advanceTo(offset: number): void {
    if (offset > this.clock.correctionMs + CLOCK_TOLERANCE_MS) this.#correct(offset);
  }

  /**
   * Sets the clock's correction to this offset. Changes up to `JUMP_MS` are noise between samples, and are ignored unless
   * the offset is 0.
   */
  #correct(offset: number): void {
    const stepMs = Math.round(offset) - this.clock.correctionMs;
    if (offset === 0 || Math.abs(stepMs) > JUMP_MS) this.clock.step(stepMs);
  }

  #report({ problems, coordinator, log }: GuardParts): void {
    const code = this.#problem;
    if (code === undefined) {
      problems.clear(SUBJECT);
      log.info("This node's clock agrees with the cluster again");
    } else {
      const tolerance = `${CLOCK_TOLERANCE_MS / 1000} s`;
      const message =
        code === 'clock-wrong'
          ? `This node's clock differs from the majority's by more than ${tolerance}, so it leads no partition. Synchronise the clock of its host`
          : `No majority of the cluster's clocks agrees within ${tolerance}, so nothing expires on this node. Synchronise the clocks of all hosts, including those of NATS`;
      problems.set(SUBJECT, { code, message });
      log.warn(message, { clockOffsetMs: this.#offsetMs });
    }
    coordinator.announce();
  }
}

function isClose(offsetMs: number): boolean {
  return Math.abs(offsetMs) <= CLOCK_TOLERANCE_MS;
}

/** Of an even number of values, the higher of the two in the middle. */
function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1] ?? 0;
}
