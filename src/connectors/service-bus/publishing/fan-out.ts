import type { Steps } from '../../../base/slices.ts';
import type { IdSource } from '../../../base/ids.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { Entity } from '../entities/entity.ts';
import { deadLetteredFor } from '../messages/dead-letters.ts';
import type { ServiceBusMessage } from '../messages/message.ts';
import { matchRules, type RuleMiss } from '../rules/match.ts';
import { channelFor, deadLetterTo, outgoingTo, type Sending } from './outgoing.ts';
import { isInternalSubscriptionName } from '../../../core/channel-name.ts';

/** How many of a subscription's rules a reason names. */
const EXPLAINED_RULES_MAX = 5;

/** A subscription that does not get a message as an active one. */
export interface Miss {
  readonly subscription: Entity;
  /** The trace event, or the reason for a drop. */
  readonly event: 'filtered' | 'dead-lettered' | 'inactive-subscriber' | 'undeliverable';
  readonly reason: string;
}

export interface FanOut {
  readonly copies: readonly OutgoingMessage[];
  /** Without `explains`, it leaves out those that are filtered. */
  readonly misses: readonly Miss[];
}

export interface FanOutRequest extends Sending {
  readonly topic: Entity;
  readonly subscriptions: readonly Entity[];
  readonly ids: IdSource;
  readonly explains: boolean;
  /** The message's number in the topic's own queue, if it has passed through it. */
  readonly sequenceNumber?: number | undefined;
}

/** Applies the rules of a topic's subscriptions to one message. It stores nothing. */
export function* fanOut(given: ServiceBusMessage, request: FanOutRequest): Steps<FanOut> {
  const { topic, subscriptions, ids, explains: explain, now } = request;
  const isCapped = topic.timeToLiveMs > 0 && (given.system.timeToLiveMs ?? Infinity) > topic.timeToLiveMs;
  const message = isCapped ? given.with({ system: { timeToLiveMs: topic.timeToLiveMs } }) : given;
  const view = message.forRules({ enqueuedAt: now, sequenceNumber: request.sequenceNumber });
  const copies = new Copies(message, request);
  for (const subscription of subscriptions) {
    if (subscription !== subscriptions[0]) yield;
    const { status, deadLetteringOnFilterEvaluationExceptions: keepsFailures } = subscription.settings;
    if (status === 'Disabled' || status === 'SendDisabled') {
      copies.miss(subscription, 'inactive-subscriber', `the subscription's status is ${status}`);
      continue;
    }
    if (isCapped && isInternalSubscriptionName(subscription.channel)) {
      copies.add(subscription, given);
      continue;
    }
    const match = matchRules(subscription.rules, view, { ids, explain });
    for (const { changes } of match.copies)
      copies.add(subscription, changes ? message.afterAction(changes) : message);
    for (const { rule, reason, description, changes } of match.errors) {
      if (keepsFailures)
        copies.deadLetter(
          subscription,
          changes ? message.afterAction(changes) : message,
          reason,
          description,
        );
      copies.miss(
        subscription,
        keepsFailures ? 'dead-lettered' : 'undeliverable',
        `the rule '${rule}' failed: ${description}`,
      );
    }
    if (explain && match.copies.length + match.errors.length === 0)
      copies.miss(subscription, 'filtered', whyUnmatched(match.misses));
  }
  return { copies: [...copies.unchanged, ...copies.changed], misses: copies.misses };
}

/** The copies of one message. The unchanged ones are kept together, because the core then stores their content once. */
class Copies {
  readonly unchanged: OutgoingMessage[] = [];
  readonly changed: OutgoingMessage[] = [];
  readonly misses: Miss[] = [];
  readonly #message: ServiceBusMessage;
  readonly #request: FanOutRequest;

  constructor(message: ServiceBusMessage, request: FanOutRequest) {
    this.#message = message;
    this.#request = request;
  }

  add(subscription: Entity, message: ServiceBusMessage): void {
    const [first] = this.unchanged;
    if (subscription.settings.requiresSession && message.sessionId === undefined) {
      const description = "Session enabled entity doesn't allow a message whose session identifier is null.";
      this.deadLetter(subscription, message, 'Session id is null.', description);
      this.miss(
        subscription,
        'dead-lettered',
        'the subscription requires sessions, and the message has no session id',
      );
    } else if (message !== this.#message) this.changed.push(outgoingTo(subscription, message, this.#request));
    else if (first === undefined) this.unchanged.push(outgoingTo(subscription, message, this.#request));
    else this.unchanged.push({ ...first, channel: channelFor(subscription, message), copyOf: first });
  }

  deadLetter(subscription: Entity, message: ServiceBusMessage, reason: string, description: string): void {
    this.changed.push(
      deadLetterTo(
        subscription.deadLetters,
        message.with(deadLetteredFor(reason, description)),
        this.#request,
      ),
    );
  }

  miss(subscription: Entity, event: Miss['event'], reason: string): void {
    this.misses.push({ subscription, event, reason });
  }
}

function whyUnmatched(misses: readonly RuleMiss[]): string {
  if (misses.length === 0) return 'the subscription has no rules';
  const named = misses
    .slice(0, EXPLAINED_RULES_MAX)
    .map(({ rule, reason }) => `the rule '${rule}' did not match: ${reason}`);
  const more = misses.length - named.length;
  return [...named, ...(more > 0 ? [`${more} more did not match`] : [])].join('; ');
}
