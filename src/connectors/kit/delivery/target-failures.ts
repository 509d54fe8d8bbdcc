import type { Clock } from '../../../base/clock.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { MessageEvents } from '../../../core/ports/observer.ts';
import type { FailingTarget, Place } from '../../../core/ports/setbacks.ts';
import { cut } from '../refusals/excerpt.ts';
import type { Outcome } from './outcome.ts';

/** Most failing targets that one loop remembers. Further ones are not noted. */
const FAILING_TARGETS_MAX = 100;

/** Where a job goes. */
export interface Target extends Pick<FailingTarget, 'place' | 'name' | 'queue' | 'isConfirmation'> {
  /** Tells the targets of one loop apart. Absent: the loop has one. */
  readonly key?: string;
  /** False once its failures no longer matter, as when its rule is deleted or it is paused for a right. Absent: they do. */
  readonly isCurrent?: () => boolean;
}

export interface TargetReport<Job> {
  readonly events: Pick<MessageEvents, 'setbacks'>;
  /** It is called only while a target fails. */
  targetOf(job: Job): Target;
  /** For a loop that makes no attempts while its target is down: that target and the reason. */
  outage?(): { readonly target: Target; readonly error: string } | undefined;
}

/** The one target of a loop that reads a queue. */
export function targetOfQueue(queue: ChannelName, name: string): Target {
  const place: Place = { kind: 'queue', channel: queue };
  return { place, name, queue };
}

type Entry = { -readonly [K in keyof FailingTarget]: FailingTarget[K] } & Pick<Target, 'isCurrent'>;

/** Remembers which targets of one delivery loop have failed and not recovered. */
export class TargetFailures<Job> {
  readonly #report: TargetReport<Job>;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #byKey = new Map<string, Entry>();
  #outage: Entry | undefined;

  constructor(report: TargetReport<Job>, clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
    this.#report = report;
  }

  open(): void {
    this.#report.events.setbacks.senders.add(this);
  }

  close(): void {
    this.#report.events.setbacks.senders.delete(this);
  }

  noteOutcome(job: Job, outcome: Outcome): void {
    const error = errorOf(outcome);
    if (error === undefined) {
      if (this.#byKey.size > 0 && isAccepted(outcome))
        this.#byKey.delete(this.#report.targetOf(job).key ?? '');
      return;
    }
    const entry = this.#noteFailure(job, error);
    if (entry === undefined || outcome.kind !== 'failed') return;
    const { dropsInMs } = outcome;
    entry.dropsAt =
      dropsInMs === undefined
        ? undefined
        : Math.min(entry.dropsAt ?? Infinity, this.#clock.now() + dropsInMs);
    if (dropsInMs === 0) entry.dropped++;
  }

  /** For an attempt that has failed inside the broker. */
  noteError(job: Job, caught: unknown): void {
    const { kind, message } = BrokerError.from(caught);
    if (kind !== 'draining' && kind !== 'lease-lost') this.#noteFailure(job, message);
  }

  failingTargets(): Iterable<FailingTarget> {
    for (const entry of this.#byKey.values()) if (entry.isCurrent?.() === false) entry.forget();
    const outage = this.#report.outage?.();
    if (outage === undefined || outage.target.isCurrent?.() === false) {
      this.#outage = undefined;
      return this.#byKey.values();
    }
    const entry = this.#outage ?? {
      ...this.#untried(),
      isDown: true,
      forget: () => (this.#outage = undefined),
    };
    return [(this.#outage = Object.assign(entry, outage.target, { error: cut(outage.error) }))];
  }

  #untried(): Pick<Entry, 'since' | 'attempts' | 'dropped' | 'dropsAt'> {
    return { since: this.#clock.now(), attempts: 0, dropped: 0, dropsAt: undefined };
  }

  #noteFailure(job: Job, error: string): Entry | undefined {
    const { key = '', ...target } = this.#report.targetOf(job);
    const known = this.#byKey.get(key);
    if (known === undefined && this.#byKey.size >= FAILING_TARGETS_MAX) return undefined;
    const entry = known ?? { ...this.#untried(), isDown: false, forget: () => this.#byKey.delete(key) };
    this.#byKey.set(key, Object.assign(entry, target, { error: cut(error), attempts: entry.attempts + 1 }));
    return this.#byKey.get(key);
  }
}

function errorOf(outcome: Outcome): string | undefined {
  if (outcome.kind === 'done') return undefined;
  if (outcome.kind !== 'failed') return outcome.error;
  return outcome.error ?? outcome.report?.reason ?? 'the message was not accepted';
}

function isAccepted(outcome: Outcome): boolean {
  if (outcome.kind === 'settled') return outcome.isUntried !== true;
  return (
    outcome.kind === 'done' && outcome.report?.event !== 'dropped' && outcome.report?.event !== 'filtered'
  );
}
