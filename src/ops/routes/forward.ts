import { BrokerError } from '../../core/errors.js';
import type { OpenTarget, Result, RouteMessage } from './ends.js';
import { compileFilter } from './filter.js';
import { CARRIED } from './message.js';
import type { RouteParts } from './parts.js';
import { deadLetterQueueOf, routeLabel, type RouteRecord } from './records.js';

/** A message passes at most this many routes. The next one dead-letters it. */
const HOPS_MAX = 16;
/** Dead-letter queues can be routed in a circle too. A message that has made this many hops is dropped. */
const DEAD_LETTER_HOPS_MAX = 2 * HOPS_MAX;
/** How many keys of a batch are published at the same time. */
const LANES_MAX = 32;
const REASON_CHARS_MAX = 500;

/** Takes one batch to its target, and its refused messages to the dead-letter queue. */
export class Forwarder {
  readonly #parts: RouteParts;
  readonly #record: RouteRecord;
  readonly #label: string;
  readonly #whyFiltered: (message: RouteMessage) => string | undefined;

  constructor(parts: RouteParts, record: RouteRecord) {
    this.#parts = parts;
    this.#record = record;
    this.#label = routeLabel(record);
    this.#whyFiltered = compileFilter(record.definition.filter);
  }

  /** Adds the finished messages to `results`. Rejects, after all publishes have ended, if any message must be tried again. */
  async forward(
    messages: readonly RouteMessage[],
    target: OpenTarget,
    results: Map<RouteMessage, Result>,
  ): Promise<void> {
    const refused = new Map<RouteMessage, string>();
    const passed: RouteMessage[] = [];
    for (const message of messages) {
      const mismatch = this.#whyFiltered(message);
      if (mismatch !== undefined)
        results.set(message, { event: 'filtered', reason: `the filter of ${this.#label} ${mismatch}` });
      else if (message.hops >= DEAD_LETTER_HOPS_MAX)
        results.set(message, {
          event: 'dropped',
          dropReason: 'loop',
          reason: `${this.#label} found it in a loop of dead-letter queues`,
        });
      else if (message.hops >= HOPS_MAX)
        refused.set(
          message,
          `The message has passed ${HOPS_MAX} routes, which is the limit. They probably form a loop.`,
        );
      else passed.push(message);
    }
    const { admitted, tooLarge, full } = await target.admit(passed);
    for (const [message, reason] of tooLarge) refused.set(message, reason);
    const errors = await Promise.all(
      this.#lanesOf(admitted).map((lane) => this.#publish(lane, target, { results, refused })),
    );
    if (refused.size > 0) await this.#deadLetter(refused, results);
    const error = errors.find((one) => one !== undefined);
    if (error !== undefined) throw error;
    if (full !== undefined) throw new BrokerError('limit', full);
  }

  /** The messages of one key are in one lane, and so are those without a key. Lanes share the target's writes to disk. */
  #lanesOf(messages: readonly RouteMessage[]): readonly RouteMessage[][] {
    const lanes: RouteMessage[][] = [];
    const laneOfKey = new Map<string | undefined, RouteMessage[]>();
    for (const message of messages) {
      const key = this.#record.definition.key || message.key;
      const lane = laneOfKey.get(key) ?? (lanes[laneOfKey.size % LANES_MAX] ??= []);
      laneOfKey.set(key, lane);
      lane.push(message);
    }
    return lanes;
  }

  /** Returns the error that has ended the lane early. */
  async #publish(
    lane: readonly RouteMessage[],
    target: OpenTarget,
    { results, refused }: { results: Map<RouteMessage, Result>; refused: Map<RouteMessage, string> },
  ): Promise<BrokerError | undefined> {
    const moved = { event: 'moved', reason: `by ${this.#label}`, ...target.place } as const;
    for (let rest = lane; rest.length > 0;) {
      const { ids, error } = await target.publish(rest);
      for (const [i, copyId] of ids.entries()) results.set(rest[i] as RouteMessage, { ...moved, copyId });
      const [failed, ...later] = rest.slice(ids.length);
      if (failed === undefined || error?.kind !== 'invalid-argument') return error;
      refused.set(failed, error.message.slice(0, REASON_CHARS_MAX));
      rest = later;
    }
    return undefined;
  }

  async #deadLetter(
    refused: ReadonlyMap<RouteMessage, string>,
    results: Map<RouteMessage, Result>,
  ): Promise<void> {
    const channel = deadLetterQueueOf(this.#record.definition.name);
    const letters = Array.from(refused, ([{ body, attributes, key, metadata, hops, source, id }, reason]) => {
      const tags = new Map(attributes).set(CARRIED.reason, reason).set(CARRIED.hops, String(hops + 1));
      if (key !== undefined) tags.set(CARRIED.key, key);
      return { channel, body, tags, metadata, provenance: { source, parentId: id } };
    });
    const outcomes = await this.#parts.broker.send(letters, { createMissing: true, allOrNothing: true });
    for (const outcome of outcomes) if (!outcome.ok) throw outcome.error;
    for (const [message, reason] of refused)
      results.set(message, { event: 'dead-lettered', reason: `${this.#label}: ${reason}`, target: channel });
  }
}
