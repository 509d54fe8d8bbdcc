import { realTime, type Clock, type Timer } from '../../../base/clock.ts';
import type { IdSource } from '../../../base/ids.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import type { ResourceKind } from '../../../core/access/resource.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { InjectedFault } from '../../../core/ports/faults.ts';
import {
  newEvent,
  type EventDraft,
  type MessageContent,
  type MessageEvents,
} from '../../../core/ports/observer.ts';
import { cut, excerptOf, legalName } from './excerpt.ts';
import { nearestName, type KnownNames } from './nearest-name.ts';

/** A send that a client got an error for. */
export interface RefusedSend {
  /** The channel name of the resource that the client named. It need not exist or be legal. */
  readonly resource: string;
  /** The kind that access rules use for it. Absent: `queue`. */
  readonly resourceKind?: ResourceKind | undefined;
  /** The queue that refused the message, if the client named a topic or an exchange. */
  readonly target?: ChannelName | undefined;
  /** The name under which the client's messages are stored, if that is not its client id. */
  readonly sender?: string | undefined;
  /** The id that the client chose. Absent: each message gets one for the trace. */
  readonly messageId?: string | undefined;
  /** Reads each message. Empty if none was read. A function may throw if its message is malformed. */
  readonly messages: readonly (() => MessageContent)[];
  /** They are searched for a suggestion if the error is `not-found` or `forbidden`. */
  readonly known?: (() => KnownNames) | undefined;
}

/** The limits of one connector. An event counts as one, and as one more for every `bytesPerEvent` of its content. */
export const REFUSAL_LIMITS = {
  events: { burst: 500, perSecond: 2 },
  /** A client that retries one send for ever must leave room for the others. */
  eventsPerClientAndResource: { burst: 200, perSecond: 0.5 },
  bytesPerEvent: 2048,
  /** The names that are read to find suggestions. */
  namesRead: { burst: 400_000, perSecond: 20_000 },
  /** How often the sends that were left out are counted in an event. */
  summaryMs: 10_000,
} as const;

/** Pairs of a client and a resource whose allowances are remembered. */
const SENDERS_MAX = 1000;
/** What a search for a suggestion counts as, besides the names that it reads. */
const SEARCH_COST_NAMES = 200;

export interface RefusedSendsParts {
  readonly events: MessageEvents;
  readonly clock: Clock;
  readonly ids: IdSource;
}

/** How much may be spent at once, and how much of that comes back each second. */
interface Rate {
  readonly burst: number;
  readonly perSecond: number;
}

/** A token bucket. Spending may overdraw it, so that work can be paid for once its size is known. */
class Allowance {
  readonly #rate: Rate;
  #left: number;
  #at = 0;

  constructor(rate: Rate) {
    this.#rate = rate;
    this.#left = rate.burst;
  }

  /** `now` is in milliseconds. */
  isOpen(now: number): boolean {
    const { burst, perSecond } = this.#rate;
    this.#left = Math.min(burst, this.#left + (Math.max(0, now - this.#at) * perSecond) / 1000);
    this.#at = now;
    return this.#left >= 1;
  }

  spend(amount: number): void {
    this.#left -= amount;
  }
}

/** What has been spent since the trace was last cleared. */
class Spending {
  readonly events = new Allowance(REFUSAL_LIMITS.events);
  readonly namesRead = new Allowance(REFUSAL_LIMITS.namesRead);
  readonly #senders = new Map<string, Allowance>();
  /** The sends that no event has counted yet, and the last of them. */
  leftOut = 0;
  lastLeftOut: EventDraft | undefined;
  summaryTimer: Timer | undefined;

  of(client: string, resource: string): Allowance {
    const key = `${resource} ${client}`;
    let allowance = this.#senders.get(key);
    if (allowance === undefined) {
      if (this.#senders.size === SENDERS_MAX) this.#senders.clear();
      this.#senders.set(key, (allowance = new Allowance(REFUSAL_LIMITS.eventsPerClientAndResource)));
    }
    return allowance;
  }
}

/** Turns the refused sends of one connector into `refused` events, at a limited rate. */
export class RefusedSends {
  readonly #parts: RefusedSendsParts;
  readonly #realClock: Clock;
  #spending = new Spending();
  #clearings = 0;

  constructor(parts: RefusedSendsParts) {
    this.#parts = parts;
    this.#realClock = realTime(parts.clock);
  }

  /** `describe` is called only while events are observed. An injected fault has its own event, and a failed login has none. */
  report(client: Client, caught: unknown, describe: () => RefusedSend | undefined): void {
    const { events, clock, ids } = this.#parts;
    if (!events.isObserved || caught instanceof InjectedFault) return;
    const { kind, message: reason } = BrokerError.from(caught);
    const send = kind === 'unauthenticated' ? undefined : described(describe);
    if (send === undefined) return;
    const { resourceKind = 'queue', messages, known } = send;
    const shared = newEvent('refused', clock.now(), legalName(send.resource), '');
    if (resourceKind !== 'queue') shared.resourceKind = resourceKind;
    const sender = cut(send.sender || client.clientId);
    const spending = this.#current();
    const allowances = [spending.events, spending.of(sender, shared.resource)];
    const now = this.#realClock.now();
    const count = Math.max(messages.length, 1);
    for (let i = 0; i < count; i++) {
      if (!allowances.every((one) => one.isOpen(now))) {
        this.#leaveOut(spending, shared, count - i);
        return;
      }
      // Access rules that list exact names turn a typing mistake into a denied permission.
      if (i === 0 && known !== undefined && (kind === 'not-found' || kind === 'forbidden'))
        shared.suggestion = this.suggest(client, known(), resourceKind);
      const read = messages[i];
      const excerpt = read && excerptOf(read);
      for (const one of allowances) one.spend(1 + (excerpt?.bytes ?? 0) / REFUSAL_LIMITS.bytesPerEvent);
      const note = excerpt?.isCut === true ? ' (the trace has only the beginning of the message)' : '';
      events.emit({
        ...shared,
        messageId: send.messageId ? cut(send.messageId) : ids.uuid(),
        target: send.target,
        client: sender,
        reason: reason.replace(/\.$/, '') + note,
        content: excerpt && (() => excerpt.content),
      });
    }
  }

  /** The nearest resource that the client may see. Undefined if none is near, or if too many names have been read lately. */
  suggest(client: Client, known: KnownNames, kind: ResourceKind = 'queue'): ChannelName | undefined {
    const allowance = this.#current().namesRead;
    if (!allowance.isOpen(this.#realClock.now())) return undefined;
    const { channel, namesRead } = nearestName(known, (name) => client.sees(kind, name));
    allowance.spend(SEARCH_COST_NAMES + namesRead);
    return channel;
  }

  /** A test must not pay for the refusals of the tests before it. */
  #current(): Spending {
    const { clearings } = this.#parts.events;
    if (clearings !== this.#clearings) [this.#clearings, this.#spending] = [clearings, new Spending()];
    return this.#spending;
  }

  #leaveOut(spending: Spending, last: EventDraft, count: number): void {
    spending.leftOut += count;
    spending.lastLeftOut = last;
    if (spending.summaryTimer === undefined) this.#summarize(spending);
  }

  /** The first send that is left out is counted at once, so that a reader knows that the trace is incomplete. */
  #summarize(spending: Spending): void {
    const { leftOut, lastLeftOut } = spending;
    spending.summaryTimer = undefined;
    if (leftOut === 0 || lastLeftOut === undefined || spending !== this.#current()) return;
    spending.leftOut = 0;
    spending.summaryTimer = this.#realClock.after(REFUSAL_LIMITS.summaryMs, () => this.#summarize(spending));
    const sends = leftOut === 1 ? '1 more refused send was' : `${leftOut} more refused sends were`;
    const reason = `${sends} left out of the trace, because too many came at once; the last was to this channel`;
    this.#parts.events.emit({ ...lastLeftOut, at: this.#parts.clock.now(), reason });
  }
}

/** Describing a request that has not been validated may fail, which must not change the client's answer. */
function described(describe: () => RefusedSend | undefined): RefusedSend | undefined {
  try {
    return describe();
  } catch {
    return { resource: '', messages: [] };
  }
}
