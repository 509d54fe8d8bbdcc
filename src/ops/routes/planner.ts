import { hash } from 'node:crypto';
import { Slice } from '../../base/slices.ts';
import { ADDED } from '../../connectors/kit/portable/additions.ts';
import { attributeTags, formatBytes, NO_BODY } from '../../connectors/kit/portable/message.ts';
import type { DecodedMessage } from '../../connectors/kit/decoding/schema-catalog.ts';
import type { FilterVerdict } from '../../connectors/kit/resources/route-endpoints.ts';
import type { Prepared } from '../../connectors/kit/portable/writer.ts';
import { cannotPublish } from '../../connectors/kit/resources/resource-manager.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import { BROKER_ITSELF } from '../../core/access/own-authority.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Admission } from './admission.ts';
import type { Growth } from './batch-memory.ts';
import { HOPS_MAX, type Result, type Taken } from './endpoints.ts';
import { compileFilter, type CompiledFilter } from './filter.ts';
import { fit } from './fit.ts';
import type { OpenTarget } from './local-target.ts';
import { placeName, tracedAs } from './message.ts';
import { writeNote } from './note.ts';
import type { RouteParts } from './parts.ts';
import { deadLetterQueueOf, isDeadLetterQueue, routeLabel, type RouteRecord } from './records.ts';
import { asSideCopy } from '../../core/message.ts';
import { clientOfOwner } from '../../core/access/owner.ts';

/** Dead-letter queues can be routed in a circle too. A message that has made this many hops stays in its dead-letter queue. */
const DEAD_LETTER_HOPS_MAX = 2 * HOPS_MAX;
const REASON_CHARS_MAX = 500;

/** What a route is going to do with one message. */
export interface Step {
  readonly taken: Taken;
  readonly result: Result;
  /** Absent if nothing is stored. */
  readonly prepared?: Prepared | undefined;
  readonly omitted?: readonly string[] | undefined;
  /** What is stored in place of the body of `taken`. */
  readonly body?: Uint8Array | null | undefined;
}

/** Decides what happens to each message of a batch, without any effect. */
export class Planner {
  readonly #parts: RouteParts;
  readonly #record: RouteRecord;
  readonly #label: string;
  readonly #filter: CompiledFilter;
  readonly #slice = new Slice();

  constructor(parts: RouteParts, record: RouteRecord) {
    this.#parts = parts;
    this.#record = record;
    this.#label = routeLabel(record);
    this.#filter = compileFilter(record.definition.filter, parts.compilePattern);
  }

  /** The steps end before the first message that has to wait, and `obstacle` says why. They also end once the messages have grown too much. */
  async plan(
    messages: readonly Taken[],
    target: OpenTarget,
    admission: Admission,
    growth: Growth,
  ): Promise<{ readonly steps: Step[]; readonly obstacle?: BrokerError }> {
    const { manager } = this.#parts;
    const { resource } = target;
    const steps: Step[] = [];
    for (const taken of messages) {
      try {
        // Most writers answer at once, which saves three promises for each message.
        const planned =
          this.#record.definition.decode === true
            ? this.#moveDecoded(taken, target)
            : this.#moveIfWanted(taken, target);
        const step = planned instanceof Promise ? await planned : planned;
        if (step.result.event === 'moved') {
          const queues = step.prepared?.queues ?? admission.ownQueues;
          if (!admission.knows(queues)) await admission.measure(queues);
          admission.take(queues, step.body ?? taken.message.body ?? NO_BODY);
        }
        steps.push(step);
        if (!growth.add(growthOf(step))) break;
      } catch (caught) {
        const error = manager.brokerErrorOf(resource.kind, caught);
        // Converting a message depends on nothing else, so an internal error would block the route for ever.
        if (error.kind !== 'invalid-argument' && error.kind !== 'internal') return { steps, obstacle: error };
        steps.push(this.deadLetter(taken, cannotPublish(resource, error).message));
      }
    }
    return { steps };
  }

  deadLetter(taken: Taken, why: string): Step {
    const { message } = taken;
    const hops = taken.hops + 1;
    const reason = why.slice(0, REASON_CHARS_MAX);
    const channel = deadLetterQueueOf(this.#record.definition.name);
    // A message that was not converted keeps its stored form.
    const unread = taken.whyUnread === undefined ? undefined : taken.stored.message;
    const plain = unread?.origin === undefined ? unread : undefined;
    const tags = new Map(plain?.tags ?? attributeTags(message.attributes))
      .set(ADDED.reason, reason)
      .set(ADDED.hops, String(hops));
    if (message.key !== undefined) tags.set(ADDED.key, formatBytes(message.key));
    const letter = {
      channel,
      body: message.body ?? NO_BODY,
      tags,
      origin: unread?.origin,
      metadata: plain?.metadata ?? message.properties.metadata,
      note: writeNote(message, { hops, seen: [] }, unread === undefined ? 'everything' : 'nothing'),
      provenance: asSideCopy(tracedAs(this.#parts, taken.stored)),
    };
    return {
      taken,
      result: { event: 'dead-lettered', reason: `${this.#label}: ${reason}`, target: channel },
      prepared: { id: '', publish: () => ({ sends: [letter] }) },
    };
  }

  /** The filter and the target get the decoded message. The step keeps the original, which is what a dead letter must hold. */
  async #moveDecoded(taken: Taken, target: OpenTarget): Promise<Step> {
    const stopped = this.#stopByAttributes(taken, ADDED.recordType);
    if (stopped !== undefined) return stopped;
    if (this.#slice.isSpent()) await this.#slice.next();
    let decoded: DecodedMessage;
    try {
      const { owner, definition } = this.#record;
      const { gate, manager } = this.#parts;
      decoded = await manager.schemas.toJson(
        owner === undefined ? BROKER_ITSELF : clientOfOwner(gate, owner),
        taken.message,
        { source: taken.stored.channel, isStandard: definition.standardJson === true },
      );
    } catch (caught) {
      const error = BrokerError.from(caught);
      if (error.kind !== 'invalid-argument') throw error;
      return this.#stopLoop(taken) ?? this.deadLetter(taken, `Cannot decode the message. ${error.message}`);
    }
    const planned = this.#moveIfWanted(taken, target, decoded);
    const { result, prepared, omitted } = planned instanceof Promise ? await planned : planned;
    return {
      taken,
      result,
      prepared,
      omitted,
      body: result.event === 'moved' ? decoded.message.body : undefined,
    };
  }

  /** Any certain mismatch leaves the message out. Otherwise it is dead-lettered if a part of the filter cannot tell. */
  #moveIfWanted(original: Taken, target: OpenTarget, decoded?: DecodedMessage): Step | Promise<Step> {
    const taken = decoded === undefined ? original : { ...original, message: decoded.message };
    const stopped = this.#stopByAttributes(taken);
    if (stopped !== undefined) return stopped;
    const keyMismatch = this.#filter.key(taken.message);
    const keyDoubt = keyMismatch === undefined ? undefined : decoded?.keyProblem;
    if (keyMismatch !== undefined && keyDoubt === undefined) return this.#mismatch(taken, keyMismatch);
    const decide = (verdict: FilterVerdict): Step | Promise<Step> => {
      if (typeof verdict === 'string') return this.#mismatch(taken, `does not match the body: ${verdict}`);
      const doubt = verdict === undefined ? keyDoubt : `${verdict.cannotTell}.`;
      return (
        this.#stopLoop(original) ??
        (doubt === undefined
          ? this.#move(taken, target)
          : this.deadLetter(original, `Cannot tell whether the message passes the filter: ${doubt}`))
      );
    };
    const verdict = this.#filter.body && this.#slice.run(this.#filter.body(taken.message));
    return verdict instanceof Promise ? verdict.then(decide) : decide(verdict);
  }

  #stopByAttributes(taken: Taken, ignored?: string): Step | undefined {
    if (taken.isLate) return filtered(taken, `${this.#label} had another source by then`);
    if (taken.whyUnread !== undefined)
      return this.#stopLoop(taken) ?? this.deadLetter(taken, taken.whyUnread);
    const mismatch = this.#filter.attributes(taken.message, ignored);
    return mismatch === undefined ? undefined : this.#mismatch(taken, mismatch);
  }

  #mismatch(taken: Taken, why: string): Step {
    return filtered(taken, `the filter of ${this.#label} ${why}`);
  }

  #stopLoop(taken: Taken): Step | undefined {
    if (taken.hops < HOPS_MAX) return undefined;
    if (taken.hops < DEAD_LETTER_HOPS_MAX || !isDeadLetterQueue(taken.stored.channel))
      return this.deadLetter(
        taken,
        `The message has passed ${HOPS_MAX} routes, which is the limit. They probably form a loop.`,
      );
    throw new BrokerError(
      'precondition',
      `A message in '${taken.stored.channel}' has passed ${DEAD_LETTER_HOPS_MAX} routes, so dead-letter queues are routed in a circle. Pause the route, and receive or discard that message.`,
    );
  }

  #move(given: Taken, target: OpenTarget): Step | Promise<Step> {
    const { key, filter } = this.#record.definition;
    const resource = target.resourceFor(given.message.key);
    const place = given.seen.length === 0 || resource.role === 'queue' ? '' : placeName(resource);
    // Such a route turns one key into another, so its message is new to every topic.
    const isNew = Boolean(key) && (Boolean(filter?.key) || given.seen.at(-1) === place);
    const taken =
      given.seen.length === 0
        ? given
        : { ...given, seen: isNew || place === '' ? [] : [...given.seen, place] };
    if (!isNew && this.#isEcho(given.seen, place))
      return filtered(taken, `${this.#label} would echo it to '${resource.channel}', where it came from`);
    // What the route has added must not cost the message.
    const retryBare = (caught: unknown): Step | Promise<Step> => {
      if (this.#parts.manager.brokerErrorOf(resource.kind, caught).kind !== 'invalid-argument') throw caught;
      return this.#prepare(taken, target, resource, true);
    };
    try {
      const step = this.#prepare(taken, target, resource, false);
      return step instanceof Promise ? step.catch(retryBare) : step;
    } catch (caught) {
      return retryBare(caught);
    }
  }

  /** A name with both dots and slashes comes back from `{key-dots}` and `{key-slashes}` with only one of them. */
  #isEcho(seen: readonly string[], place: string): boolean {
    if (!this.#record.definition.to.includes('{key-')) return seen.includes(place);
    const dotted = place.replaceAll('/', '.');
    return seen.at(-1) === place || seen.slice(0, -1).some((one) => one.replaceAll('/', '.') === dotted);
  }

  #prepare(taken: Taken, target: OpenTarget, resource: Resource, isBare: boolean): Step | Promise<Step> {
    const { message, note, omitted } = fit(target, taken, isBare);
    const { channel, sequence, storedAt } = taken.stored;
    const moveId = (): string =>
      hash('sha256', `${this.#record.id} ${channel} ${sequence} ${storedAt}`).slice(0, 32);
    const prepared = target.writer.prepare(message, {
      resource,
      note,
      moveId,
      isMove: taken.stored.attempt !== undefined,
    });
    return prepared instanceof Promise
      ? prepared.then((ready) => this.#moved(taken, resource, ready, omitted))
      : this.#moved(taken, resource, prepared, omitted);
  }

  #moved(taken: Taken, resource: Resource, prepared: Prepared, omitted: readonly string[]): Step {
    const loss =
      omitted.length === 0 ? '' : `, without what the target has no room for: ${omitted.join(', ')}`;
    const result = {
      event: 'moved',
      reason: `by ${this.#label}${loss}`,
      target: this.#parts.broker.resolve(resource.channel),
      targetKind: resource.usesLog ? 'log' : undefined,
      copyId: prepared.id,
    } as const;
    return { taken, result, prepared, omitted };
  }
}

function filtered(taken: Taken, reason: string): Step {
  return { taken, result: { event: 'filtered', reason } };
}

function growthOf({ taken, prepared, body }: Step): number {
  return Math.max(0, (prepared?.bodyBytes ?? body?.length ?? 0) - (taken.message.body?.length ?? 0));
}
