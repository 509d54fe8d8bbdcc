// What goes wrong outside the queues, as the search for problems needs it. It stays on its node. See docs/adr/0106.
import type { ChannelName } from '../channel-name.js';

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
  /** The target is known to be down, and is not tried meanwhile. */
  readonly isDown: boolean;
  /** The queue or message group in which its messages wait. */
  readonly queue: ChannelName;
  /** Removes it until its next failure. */
  forget(): void;
}

export class Setbacks {
  /** The running delivery loops. */
  readonly senders = new Set<{ failingTargets(): Iterable<FailingTarget> }>();
}
