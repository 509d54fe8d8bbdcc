import { unpinned } from '../../../base/memory/owned-bytes.ts';
import type { RecordedPublish } from '../../../transport/publishes/publish-ledger.ts';
import { RoomWait, type ReachedLimit } from '../../../transport/publishes/room-wait.ts';
import type { AmqpChannel } from '../channel/amqp-channel.ts';
import type { IncomingPublish, Publisher } from './publisher.ts';

interface Attempt {
  readonly channel: AmqpChannel;
  readonly recorded: RecordedPublish;
  readonly message: IncomingPublish;
}

/** False for nearly every publish, which then needs no call of `waitsForRoom`. */
export function mayWaitForRoom({ roomWait, host }: AmqpChannel): boolean {
  return roomWait !== undefined || host.clients.storageQuotas?.hasFull() === true;
}

/**
 * Returns true if the publish waits for a storage quota, or behind one that does. `publish` is then called later, and must not throw.
 * A resource alarm needs no such wait, because it blocks the connection.
 */
export function waitsForRoom(
  publisher: Publisher,
  { channel, recorded, message: given }: Attempt,
  publish: (message: IncomingPublish) => void,
): boolean {
  const { ledger, host } = channel;
  let message = given;
  const findLimit = (): ReachedLimit | undefined =>
    recorded.expectsAnswer && !channel.closed ? publisher.reachedLimitOf(message) : undefined;
  channel.roomWait ??= new RoomWait(ledger, host.clock, host.memory);
  if (!channel.roomWait.mustWait(findLimit)) return false;
  message = { publish: given.publish, properties: unpinned(given.properties), body: unpinned(given.body) };
  const resume = channel.publishes.defer();
  channel.roomWait.add({
    bytes: message.properties.length + message.body.length,
    findLimit,
    run() {
      resume(() => {
        if (channel.closed) recorded.refuse({ cause: 'link-ended', isAnswered: false });
        else publish(message);
      });
      // The quota must count this publish before the next one is checked.
      publisher.batches.flush();
      host.flushSoon();
      if (channel.roomWait?.isWaiting === true) return;
      for (const consumer of channel.consumers.values()) host.creditDue(consumer);
    },
  });
  return true;
}
