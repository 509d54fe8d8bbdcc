import type { ChannelName } from '../../core/channel-name.ts';
import type { Commit } from '../../core/commit-types.ts';
import type { GroupLocks } from '../../core/lock-types.ts';

/** Makes a `GroupLocks` whose calls all go through `route`, which finds the locks of a queue. */
export function routedLocks(
  route: <T>(queue: ChannelName, call: (locks: GroupLocks) => Promise<T>) => Promise<T>,
): GroupLocks {
  return {
    acquire: (request) => route(request.channel, (locks) => locks.acquire(request)),
    renew: (lock, lockMs) => route(lock.queue, (locks) => locks.renew(lock, lockMs)),
    release: (lock) => route(lock.queue, (locks) => locks.release(lock)),
    stateOf: (lock) => route(lock.queue, (locks) => locks.stateOf(lock)),
    list: (request) => route(request.channel, (locks) => locks.list(request)),
  };
}

/** The channels that must be in the partition of a commit: all but those of its sends. */
export function ownChannelsOf(commit: Commit): readonly { readonly channel: ChannelName }[] {
  const { settlements = [], cancellations = [], states = [] } = commit;
  return [
    ...settlements.map(({ token }) => token),
    ...cancellations,
    ...states.map(({ lock }) => ({ channel: lock.queue })),
  ];
}
