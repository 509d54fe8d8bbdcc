import type { Clock, Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { Member, MemberAbout } from '../../cluster/contract.ts';
import type { ApplyDeclarations, DeclarationStep } from '../../connectors/kit/declaration-steps.ts';
import { describeError } from '../../core/errors.ts';
import type { ClusterStatus } from '../../ops/cluster-status.ts';
import { withoutPasswords } from '../../ops/config/setting.ts';

/** The pause before the skipped declarations are tried again. It doubles each time. */
export const RETRY_MS = { first: 1_000, max: 30_000 } as const;
/** The declarations that the leader names in its status and its metrics. */
export const LISTED_MAX = 100;
/** A heartbeat must fit into the lowest `max_payload`, 4 KiB, so it carries only the first few, with shortened texts. */
const HEARTBEAT = { bytesMax: 800, placeChars: 120, reasonChars: 200 } as const;

type Skipped = NonNullable<ClusterStatus['skippedDeclarations']>;

interface Parts {
  /** Whether this node still leads the controller. If not, a failure is none of the declaration's. */
  readonly leads: () => boolean;
  readonly changed: () => void;
  readonly clock: Clock;
  readonly log: Log;
}

/** Applies the declarations on the controller's leader. One that fails is skipped, reported, and tried again until it succeeds. */
export class SkippedDeclarations {
  readonly #parts: Parts;
  /** The reason of each step that has failed, in the order of the configuration. */
  readonly #reasons = new Map<DeclarationStep, string>();
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  readonly apply: ApplyDeclarations = async (steps) => {
    for (const step of steps) {
      try {
        await step.apply();
      } catch (error) {
        if (!this.#parts.leads()) throw new Error(`${step.place}: ${describeError(error)}`, { cause: error });
        this.#skip(step, error);
      }
    }
  };

  /** Call it when this node has taken over. */
  startRetries(): void {
    this.#retryAfter(RETRY_MS.first);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** What this node skips or, if it does not lead, what the leader's last heartbeat says. */
  status(self: string, members: readonly Member[]): Skipped | undefined {
    if (this.#reasons.size > 0) return { node: self, ...this.#list(LISTED_MAX) };
    const leader = members.find(({ id, about }) => id !== self && about?.['skipped'] !== undefined);
    return leader && { ...(JSON.parse(String(leader.about?.['skipped'])) as Skipped), node: leader.id };
  }

  about(): MemberAbout {
    if (this.#reasons.size === 0) return {};
    const { count, declarations } = this.#list(LISTED_MAX);
    let bytes = 0;
    const first = declarations
      .map(({ place, reason }) => ({
        place: place.slice(0, HEARTBEAT.placeChars),
        reason: reason.slice(0, HEARTBEAT.reasonChars),
      }))
      .filter((one) => (bytes += Buffer.byteLength(JSON.stringify(one))) <= HEARTBEAT.bytesMax);
    return { skipped: JSON.stringify({ count, declarations: first }) };
  }

  /** A declaration with two steps counts once. */
  #list(max: number): Omit<Skipped, 'node'> {
    const byPlace = new Map<string, string>();
    for (const [{ place }, reason] of this.#reasons) if (!byPlace.has(place)) byPlace.set(place, reason);
    const declarations = [...byPlace].slice(0, max).map(([place, reason]) => ({ place, reason }));
    return { count: byPlace.size, declarations };
  }

  #skip(step: DeclarationStep, error: unknown): void {
    const reason = withoutPasswords(describeError(error));
    if (this.#reasons.get(step) === reason) return;
    this.#reasons.set(step, reason);
    this.#parts.log.error(
      'Skipped a declaration that cannot be applied. This node serves without it, and tries again',
      {
        declaration: step.place,
        reason,
      },
    );
    this.#parts.changed();
  }

  #retryAfter(delayMs: number): void {
    if (this.#isStopped || this.#reasons.size === 0) return;
    this.#timer = this.#parts.clock.after(delayMs, () => {
      void this.#retry().then(() => this.#retryAfter(Math.min(2 * delayMs, RETRY_MS.max)));
    });
  }

  /** Never rejects. */
  async #retry(): Promise<void> {
    const { leads, changed, log } = this.#parts;
    for (const step of [...this.#reasons.keys()]) {
      if (!leads()) return;
      try {
        await step.apply();
        this.#reasons.delete(step);
        log.info('Applied a declaration that had been skipped', { declaration: step.place });
        changed();
      } catch (error) {
        if (leads()) this.#skip(step, error);
      }
    }
  }
}
