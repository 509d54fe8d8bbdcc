import type { FailingTarget } from '../../../core/ports/setbacks.ts';
import type { FactsByCode } from '../findings.ts';
import { GAP_MS_MAX, PATIENCE_MS, type NodeJudge, type NodeMoment, type Placed } from './judge.ts';

type Facts = FactsByCode['delivery-failing'];

/** A target is reported without the usual patience if its first message will be dropped within this time. */
const URGENT_MS = 600_000;

interface Run {
  readonly since: number;
  /** The last sample before which an attempt has failed. */
  readonly lastAt: number;
  readonly attempts: number;
}

/**
 * Finds the targets that fail, and fail again a minute later, and have accepted nothing in between. The problem outlasts a long back-off,
 * as long as messages wait for the target. If their retries will end soon, the second failure is enough.
 */
export class FailingDeliveries implements NodeJudge<Facts> {
  readonly #runs = new WeakMap<FailingTarget, Run>();

  judge({ now, failingTargets, depthOf }: NodeMoment): readonly Placed<Facts>[] {
    return failingTargets.flatMap((failing): Placed<Facts> | [] => {
      const { place, name: target, error, attempts, isDown, dropsAt, dropped } = failing;
      if (failing.isConfirmation === true)
        return { place, facts: { target, error, waiting: 0, since: failing.since, isConfirmation: true } };
      const waiting = depthOf(failing.queue);
      const { since, ...before } = this.#runs.get(failing) ?? { since: now, lastAt: now, attempts };
      const lastAt = isDown || attempts > before.attempts ? now : before.lastAt;
      if (waiting === 0 && (isDown || now - lastAt > GAP_MS_MAX)) {
        failing.forget();
        return [];
      }
      this.#runs.set(failing, { since, lastAt, attempts });
      const keepsFailing = now - since >= PATIENCE_MS && lastAt - since >= GAP_MS_MAX;
      const isUrgent = dropped > 0 || (attempts > 1 && (dropsAt ?? Infinity) - now <= URGENT_MS);
      const dropsInMs = dropsAt === undefined ? undefined : Math.max(dropsAt - now, 0);
      return keepsFailing || isUrgent
        ? { place, facts: { target, error, waiting, since: failing.since, dropsInMs, dropped } }
        : [];
    });
  }
}
