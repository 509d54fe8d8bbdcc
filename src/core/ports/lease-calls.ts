import type { ChannelName } from '../channel-name.ts';

/**
 * The calls on leases and locks that have reached this node, and have no answer yet. While one waits, its queue's leader ends no lease.
 * `Broker` notes its own calls, so a connector needs this only for a call that it forwards or makes in several steps, and for a timer of
 * its own. See docs/adr/0101.
 */
export interface LeaseCalls {
  /** Runs a client's call on a queue's leases. */
  run<T>(queue: ChannelName, call: () => Promise<T>): Promise<T>;
  /** Keeps a log's leader from ending leases until `work` has settled. */
  deferExpiry(log: ChannelName, work: Promise<unknown>): void;
  /** Resolves when the calls on a queue's partition that have arrived so far are answered. Undefined if there is none. Never rejects. */
  answered(queue: ChannelName): Promise<void> | undefined;
  /** Whether this node has just been paused, so that requests may have arrived which it has yet to read. */
  readonly isCatchingUp: boolean;
}

/** Without partitions, every call takes effect when it arrives. */
export const IMMEDIATE_CALLS: LeaseCalls = {
  run: (_queue, call) => call(),
  deferExpiry: () => undefined,
  answered: () => undefined,
  isCatchingUp: false,
};
