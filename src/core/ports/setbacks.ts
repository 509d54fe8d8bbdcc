// What goes wrong outside the queues, as the search for problems needs it. It stays on its node. See docs/adr/0106.
import type { ChannelName } from '../channel-name.ts';
import type { DropReason } from '../drop-reasons.ts';

/** Most different setbacks of one sort between two samples. Further ones are not noted. */
const RECENT_SETBACKS_MAX = 1_000;

const TEXT_CHARS_MAX = 200;

/** Where something has gone wrong. Whoever is told of it must be allowed to read `channel`. */
export interface Place {
  readonly kind: 'queue' | 'log' | 'events' | 'commands' | 'queries';
  readonly channel: ChannelName;
  /** The resource, if `channel` does not name it: a subscription, a rule or a consumer group. */
  readonly resource?: { readonly kind: string; readonly id: string } | undefined;
}

/** A target that has accepted nothing since it first failed. It is the same object for as long as that lasts. */
export interface FailingTarget {
  readonly place: Place;
  /** Such as `https://example.com` or `the function 'mail'`. Neither this nor `error` has a credential in it. */
  readonly name: string;
  readonly error: string;
  readonly attempts: number;
  /** Of its first failure, in message time. */
  readonly since: number;
  /** When the first of its messages is dropped, if all further attempts fail. Undefined if they are kept, or become dead letters. */
  readonly dropsAt: number | undefined;
  /** The messages that were dropped because their attempts had run out. */
  readonly dropped: number;
  /** The target is known to be down, and is not tried meanwhile. */
  readonly isDown: boolean;
  /** What fails is a request to confirm the subscription at `place`, and no user's message. */
  readonly isConfirmation?: true;
  /** The queue or message group in which its messages wait. */
  readonly queue: ChannelName;
  /** Removes it until its next failure. */
  forget(): void;
}

/** A connection that has ended, or could not log in, through its client's fault. */
export interface ClientFailure {
  readonly cause: 'error' | 'silence' | 'takeover' | 'wrong-login' | 'refused-login';
  readonly listener: string;
  /** Without the port. */
  readonly address: string;
  readonly user: string;
  /** Its client id, or what it calls its connection. */
  readonly name: string;
  readonly reason: string;
}

/** A member that has made its group rebalance, other than by joining it or by leaving for good. */
export interface MemberFailure {
  readonly place: Place;
  /** Its static id if it has one, and otherwise its client id. */
  readonly name: string;
  readonly host: string;
  readonly reason: string;
  /** In message time. */
  readonly at: number;
  /** When a member that was removed had joined; 0 = before this node became the coordinator. For any other, the same as `at`. */
  readonly joinedAt: number;
}

/** Messages that were dropped in one place for one reason. */
export interface NotedDrop {
  readonly reason: DropReason;
  readonly count: number;
  /** Undefined where only a trace can tell. */
  readonly place: Place | undefined;
  /** The subscriber that reads too slowly. */
  readonly subscriber?: string | undefined;
  /** What a trace would say about one of the dropped messages. */
  readonly detail?: string | undefined;
}

/** Adds up the drops since `take` was called. */
class RecentDrops {
  #byKey = new Map<string, Omit<NotedDrop, 'count'> & { count: number }>();

  note({ reason, count, place, subscriber, detail }: NotedDrop): void {
    const key = `${reason} ${place?.kind ?? ''} ${place?.channel ?? ''}`;
    const known = this.#byKey.get(key);
    if (known !== undefined) known.count += count;
    else if (this.#byKey.size < RECENT_SETBACKS_MAX)
      this.#byKey.set(key, {
        reason,
        count,
        place,
        subscriber: subscriber && shortCopy(subscriber),
        detail: detail && shortCopy(detail),
      });
  }

  take(): ReadonlyMap<string, NotedDrop> {
    const taken = this.#byKey;
    this.#byKey = new Map();
    return taken;
  }
}

/** The first of each sort of setbacks since `take` was called. */
export class Recent<T> {
  #byKey = new Map<string, T>();

  note(key: string, value: T): void {
    if (this.#byKey.size < RECENT_SETBACKS_MAX && !this.#byKey.has(key)) this.#byKey.set(key, value);
  }

  take(): ReadonlyMap<string, T> {
    const taken = this.#byKey;
    this.#byKey = new Map();
    return taken;
  }
}

export class Setbacks {
  /** Setbacks with the same key belong to the same client, or to the same member. */
  readonly clients = new Recent<ClientFailure>();
  readonly members = new Recent<MemberFailure>();
  /** By the name of a storage quota: a channel for which it has refused a message. */
  readonly fullQuotas = new Recent<ChannelName>();
  /** The drops outside the users' queues. A user's queue counts its own drops. */
  readonly drops = new RecentDrops();
  /** The running delivery loops. */
  readonly senders = new Set<{ failingTargets(): Iterable<FailingTarget> }>();
}

/** Cuts a text that a client has chosen. A slice alone would keep its whole request in memory. */
export function shortCopy(text: string): string {
  return Buffer.from(text.slice(0, TEXT_CHARS_MAX)).toString();
}
