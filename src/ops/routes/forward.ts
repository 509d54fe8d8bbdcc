import { BrokerError } from '../../core/errors.ts';
import { Admission } from './admission.ts';
import type { Growth } from './batch-memory.ts';
import type { Result, RouteBatch } from './endpoints.ts';
import { Entry, type Tolerance } from './entry.ts';
import type { OpenTarget } from './local-target.ts';
import type { RouteParts } from './parts.ts';
import { Planner, type Step } from './planner.ts';
import type { RouteRecord } from './records.ts';

const FORBIDDEN: Result = { event: 'filtered', reason: "the route's owner may not read its topic" };

export interface RouteCounts {
  /** How many messages have had each result. */
  readonly results: Record<Result['event'], number>;
  /** How often each part of a message was left out. */
  readonly omitted: Map<string, number>;
}

/** Takes batches to their target, and their refused messages to the dead-letter queue. */
export class Forwarder {
  readonly #parts: RouteParts;
  readonly #planner: Planner;
  readonly #counts: RouteCounts;
  /** The core has refused an entry because of one of the next messages. This many are stored singly, to find it. */
  #suspects = 0;

  constructor(parts: RouteParts, record: RouteRecord, counts: RouteCounts) {
    this.#parts = parts;
    this.#planner = new Planner(parts, record);
    this.#counts = counts;
  }

  /** Finishes the messages in order. Stops where the target is full, and rejects at any other message that must be tried again. */
  async forward(batch: RouteBatch, target: OpenTarget): Promise<void> {
    const admission = new Admission(this.#parts.broker, target.resource);
    const growth = this.#parts.batchMemory.trackGrowth();
    try {
      const { steps, obstacle } = await this.#plan(batch, target, admission, growth);
      // A route that only keeps pace with its target's consumer must not pause longer and longer.
      const keepsPace = steps.length > 0 && obstacle?.errorCode === 'no-room';
      const toleratesRefusals = target.writer.toleratesRefusals === true;
      await this.#store(steps, batch, { toleratesRefusals, mayDrop: admission.mayDrop });
      if (obstacle !== undefined && !keepsPace) throw obstacle;
    } finally {
      admission.release();
      growth.release();
    }
  }

  async #store(steps: Step[], batch: RouteBatch, tolerance: Tolerance): Promise<void> {
    while (steps.length > 0) {
      const first = steps[0] as Step;
      const entry = new Entry();
      try {
        this.#fill(entry, steps);
        const outcomes = await entry.store(this.#parts, batch, tolerance);
        this.#count(steps.splice(0, entry.steps.length));
        await entry.confirm(outcomes);
      } catch (caught) {
        const error = BrokerError.from(caught);
        if (error.errorCode === 'no-room') this.#suspects = Math.max(this.#suspects, entry.steps.length);
        if (!isPermanent(error) || entry.hasDeadLetters || steps[0] !== first) throw error;
        this.#suspects = entry.steps.length;
        if (entry.steps.length > 1) throw error;
        steps[0] = this.#planner.deadLetter(first.taken, error.message);
      }
    }
  }

  /** The planner never sees a forbidden message, so it cannot become a dead letter either. */
  async #plan(
    batch: RouteBatch,
    target: OpenTarget,
    admission: Admission,
    growth: Growth,
  ): ReturnType<Planner['plan']> {
    const { messages } = batch;
    const forbidden = batch.forbidden?.();
    if (forbidden === undefined || forbidden.size === 0)
      return this.#planner.plan(messages, target, admission, growth);
    const plan = await this.#planner.plan(
      messages.filter((one) => !forbidden.has(one)),
      target,
      admission,
      growth,
    );
    const steps: Step[] = [];
    for (const taken of messages) {
      const step = forbidden.has(taken) ? { taken, result: FORBIDDEN } : plan.steps.shift();
      if (step === undefined) break;
      steps.push(step);
    }
    return { ...plan, steps };
  }

  #fill(entry: Entry, steps: readonly Step[]): void {
    try {
      for (const step of steps) {
        if (!entry.takes(step)) return;
        entry.add(step);
        if (this.#suspects > 0) return;
      }
    } catch (error) {
      // The earlier messages are stored first. The next entry then begins with this one.
      if (entry.steps.length === 0) throw error;
    }
  }

  #count(steps: readonly Step[]): void {
    const { results, omitted } = this.#counts;
    this.#suspects = Math.max(0, this.#suspects - steps.length);
    for (const step of steps) {
      results[step.result.event]++;
      for (const name of step.omitted ?? []) omitted.set(name, (omitted.get(name) ?? 0) + 1);
    }
  }
}

/** The core has the kind `limit` both for a full queue, which is worth waiting for, and for a message that is too large. */
export function isPermanent({ kind, errorCode }: BrokerError): boolean {
  return kind === 'invalid-argument' || errorCode === 'message-too-large';
}
