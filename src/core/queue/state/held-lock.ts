import { LinkedList } from '../../../base/linked-list.ts';
import { NumberMap } from '../../../base/number-map.ts';
import type { ChannelName } from '../../channel-name.ts';
import { BrokerError } from '../../errors.ts';
import type { AcquiredLock, AcquireRequest, GroupLock } from '../../lock-types.ts';
import type { Delivery, ReceiveRequest } from '../../queue-types.ts';
import type { NamedConsumer } from '../../waiting-types.ts';
import type { Queue } from './queue.ts';

/** A call that waits in a list. Ending it takes it off the list. */
export interface Waiting<Request, Result> {
  readonly request: Request;
  end(result: Result | Promise<Result>): void;
}

/** The locks of one queue. They live in memory only. */
export class QueueLocks {
  readonly held = new Set<HeldLock>();
  /** The `acquire` calls that wait for the next free group, oldest first. */
  readonly acquirers = new LinkedList<Waiting<AcquireRequest, AcquiredLock | undefined>>();
  /** The locks whose waiting receives may find a message now. A dispatch checks only these locks. */
  readonly woken = new Set<HeldLock>();
  /** The locks that their holders have not used since the broker was emptied. */
  readonly unused = new Set<HeldLock>();
}

export class HeldLock {
  readonly id: string;
  readonly group: Queue;
  readonly holder: NamedConsumer;
  /** The group's messages in flight, as a map from sequence to slot. Their leases have no deadline of their own. */
  readonly leases = new NumberMap<number>();
  readonly receives = new LinkedList<Waiting<ReceiveRequest, readonly Delivery[]>>();
  /** Unix ms. */
  endsAt = 0;
  /** Handle in the timeouts; -1 = none. */
  timeout = -1;

  constructor(id: string, group: Queue, holder: NamedConsumer) {
    this.id = id;
    this.group = group;
    this.holder = holder;
  }

  get hasEnded(): boolean {
    return this.group.lock !== this;
  }

  /** Call when the group may have something new to dispatch. */
  wake(): void {
    if (this.receives.size > 0) this.group.groupedQueue.locks?.woken.add(this);
  }
}

interface Groups {
  readonly byName: { get(name: ChannelName): Queue | undefined };
}

/** Undefined if the lock has ended. */
export function findLock(store: Groups, { group, id }: GroupLock): HeldLock | undefined {
  const lock = store.byName.get(group)?.lock;
  return lock?.id === id ? lock : undefined;
}

/** Counts as a use by the holder. Throws `lease-lost` if the lock has ended. */
export function requireLock(store: Groups, lock: GroupLock): HeldLock {
  const held = findLock(store, lock);
  if (held === undefined) throw lockLost(lock.group);
  held.group.groupedQueue.locks?.unused.delete(held);
  return held;
}

export function lockLost(group: string): BrokerError {
  return new BrokerError('lease-lost', `The lock on message group '${group}' has ended. Acquire it again`);
}
