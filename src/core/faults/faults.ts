import type { ChannelName } from '../channel-name.ts';
import type { CoreContext } from '../core-context.ts';
import type { OutgoingMessage } from '../message.ts';
import type { Fault, FaultInput, FaultKind } from '../ports/faults.ts';

import { Acceptance } from '../queue/enqueue/acceptance.ts';
import type { FaultHooks } from '../queue/fault-hooks.ts';
import type { QueueService } from '../queue/queue-service.ts';
import type { Queue } from '../queue/state/queue.ts';
import type { LeaseToken, SendOutcome } from '../queue-types.ts';
import { EnqueueFaults } from './enqueue-faults.ts';
import { CallFaults } from './call-faults.ts';
import { Duplicates } from './duplicates.ts';
import { FaultReports, type FaultSubject } from './fault-reports.ts';
import { FaultRules, type FaultRule } from './fault-rules.ts';
import { FaultScope, type DescribeChannel } from './fault-scope.ts';
import { MessageMarks, type Publication } from './message-marks.ts';
import { realTime } from '../../base/clock.ts';
import { Consumers } from './consumers.ts';
import { ErrorCatalog } from './error-catalog.ts';
import { Outage } from './outage.ts';
import type { FindConsumers } from '../ports/consumers.ts';

/** What the `channel` of a fault stands for: a pattern that covers those channels, and the exact test. */
interface ResolvedChannel {
  readonly channel: string;
  readonly matches: (name: string) => boolean;
}

function publicationTo(topic: ChannelName): Publication {
  return { topic, decisions: new Map() };
}

/** The test API's fault injection for one broker. Connectors pass their clients' calls through `calls`. */
export class Faults {
  readonly calls: CallFaults;
  readonly consumers: Consumers;
  readonly errors = new ErrorCatalog();
  readonly outage = new Outage();
  readonly #core: CoreContext;
  readonly #rules = new FaultRules();
  readonly #scope: FaultScope;
  readonly #reports: FaultReports;
  readonly #enqueues: EnqueueFaults;
  readonly #duplicates: Duplicates;
  /** Reasons to report when a message with this body object is stored. */
  readonly #pendingReports = new WeakMap<Uint8Array, string>();
  readonly #followers = new Set<(id: string) => Promise<void>>();

  constructor(core: CoreContext, queues: QueueService, findSubscribers: FindConsumers) {
    const rules = this.#rules;
    const scope = new FaultScope(core, queues.channels);
    const reports = new FaultReports(core);
    const marks = new MessageMarks(core.queues.table, rules, scope);
    const parts = { core, returns: queues.returns, scope, marks, reports };
    this.#core = core;
    this.#scope = scope;
    this.#reports = reports;
    this.#enqueues = new EnqueueFaults(parts);
    this.#duplicates = new Duplicates(parts);
    this.consumers = new Consumers(scope, realTime(core.clock), findSubscribers, this.outage);
    this.calls = new CallFaults({
      clock: core.clock,
      consumers: this.consumers,
      rules,
      scope,
      reports,
      subjectOf: (token) => this.#subjectOf(token),
    });
  }

  /** False while there is no fault, so that a connector can skip describing its calls. */
  get isActive(): boolean {
    return this.#rules.all.length > 0;
  }

  /** Throws `invalid-argument` for a fault that can never apply. */
  requirePossible(input: FaultInput, resolved?: ResolvedChannel): void {
    const fault = { ...input, channel: resolved?.channel ?? input.channel };
    this.#scope.requirePossible(fault);
    this.errors.requireOffered(fault);
  }

  /** Throws as `requirePossible` does, and `limit`. */
  add(input: FaultInput, resolved?: ResolvedChannel): Fault {
    this.requirePossible(input, resolved);
    const rule = this.#rules.add(input, resolved?.matches);
    // The hooks stay when the faults are removed, because held messages and duplicates outlive their fault.
    this.#core.faults ??= this.#hooks();
    this.calls.disconnectListeners(rule);
    return rule.view();
  }

  /** Lets the connectors apply a new fault at once, and returns it as it is then. */
  async announce(fault: Fault): Promise<Fault> {
    for (const follower of this.#followers) await follower(fault.id);
    return this.list().find(({ id }) => id === fault.id) ?? fault;
  }

  /** `follower` gets the id of each new fault, and must not reject. Returns the function that stops it. */
  whenAdded(follower: (id: string) => Promise<void>): () => void {
    this.#followers.add(follower);
    return () => void this.#followers.delete(follower);
  }

  /** Whether a fault of this kind may still apply, to `channel` or to any. */
  has(kind: FaultKind, channel?: ChannelName): boolean {
    return this.#matching(kind, channel).length > 0;
  }

  /**
   * Asks the faults of a kind that a connector applies itself whether they apply now. With `id`, only that fault is asked.
   * If a fault applies, this returns the reason for the trace, and the caller must carry the fault out and report it.
   */
  offer(offer: {
    kind: FaultKind;
    channel: ChannelName;
    effect: string;
    id?: string | undefined;
  }): string | undefined {
    return this.#matching(offer.kind, offer.channel)
      .find((rule) => (offer.id ?? rule.id) === rule.id && rule.offer())
      ?.describe(offer.effect);
  }

  report(subject: FaultSubject, reason: string): void {
    this.#reports.report(subject, reason);
  }

  #matching(kind: FaultKind, channel: ChannelName | undefined): FaultRule[] {
    return this.#rules.all.filter(
      (rule) =>
        rule.input.kind === kind &&
        !rule.isSpent &&
        (channel === undefined || this.#scope.covers(rule, channel)),
    );
  }

  /** The fault that keeps a message of a queue from being ready, if one does. It may have been removed since. */
  holdOn(name: ChannelName): 'reorder' | 'delay' | undefined {
    const queue = this.#core.queues.byName.get(name);
    return queue && this.#enqueues.holdOn(queue.groupedQueue.base);
  }

  list(): Fault[] {
    return this.#rules.all.map((rule) => rule.view());
  }

  /** Throws `not-found`. */
  remove(id: string): void {
    this.#rules.remove(id);
  }

  clear(): void {
    this.#rules.clear();
  }

  /** Tells what the channels with a prefix guarantee. Without this, a channel keeps its order and may deliver twice. */
  describe(prefix: string, describe: DescribeChannel, logFaultKinds?: readonly FaultKind[]): void {
    this.#scope.describe(prefix, describe, logFaultKinds);
  }

  /** For a message that gets its id from the core: reports the fault on every message that is stored with this body object. */
  reportWhenStored(body: Uint8Array, fault: Error): void {
    this.#pendingReports.set(body, fault.message);
  }

  #sent(messages: readonly OutgoingMessage[], outcomes: readonly SendOutcome[]): void {
    const publications = new Map<unknown, Publication>();
    for (const [i, message] of messages.entries()) {
      const outcome = outcomes[i];
      if (!(outcome instanceof Acceptance)) continue;
      const reason = this.#pendingReports.get(message.body);
      if (reason !== undefined) this.#reports.report(this.#reports.subjectOf(outcome.slot), reason);
      const { source, parentId } = message.provenance ?? {};
      const original = parentId ?? message.copyOf ?? message;
      if (source !== undefined && !publications.has(original))
        publications.set(original, publicationTo(source));
      this.#enqueues.enqueued(outcome.queue, outcome.slot, publications.get(original));
    }
  }

  #subjectOf(token: LeaseToken): FaultSubject {
    const slot = this.#core.queues.byName.get(token.channel)?.groupedQueue.inFlight.get(token.sequence);
    if (slot !== undefined) return this.#reports.subjectOf(slot);
    return this.#duplicates.find(token) ?? { resource: token.channel };
  }

  #hooks(): FaultHooks {
    // Attach an empty observer, because connectors tell where a copy comes from only while events are observed.
    this.#core.events.attach(() => undefined);
    return {
      sent: (messages, outcomes) => this.#sent(messages, outcomes),
      fannedOut: ({ slots, queues }, logAt) => {
        const publications = new Map([...logAt].map(([position, log]) => [position, publicationTo(log)]));
        for (const [i, slot] of slots.entries()) {
          const publication = publications.get(this.#core.queues.table.position(slot));
          this.#enqueues.enqueued(queues[i] as Queue, slot, publication);
        }
      },
      dispatch: (...parts) => this.#duplicates.dispatch(...parts),
      settleDuplicate: (token, settlement) => this.#duplicates.settle(token, settlement),
      isHolding: (slot) => this.#enqueues.isHolding(slot),
      refusalOfReceives: ({ base }) => this.refusalOfReceives(base.name),
    };
  }

  /** Names the fault because of which every receive from a channel fails, if there is one. */
  refusalOfReceives(queue: ChannelName): string | undefined {
    const refusing = this.#rules.all.find((rule) => {
      const { kind, operation = 'receive', probability = 1, partial = false } = rule.input;
      const refuses = (kind === 'error' || kind === 'disconnect') && operation === 'receive' && !partial;
      return refuses && probability === 1 && !rule.isSpent && this.#scope.covers(rule, queue);
    });
    return refusing?.describe('receives fail');
  }
}
