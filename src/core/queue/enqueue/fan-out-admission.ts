// Admits a send of several journal entries as a whole, with the checks that it would meet as one entry (ADR-0099).
import { isInternalSubscriptionName, type ChannelName } from '../../channel-name.ts';
import { BrokerError, NOT_ADMITTED } from '../../errors.ts';
import type { AdmitRequest, QueueTarget } from '../../send-types.ts';
import type { Channels } from '../channels.ts';
import { queueIsFull } from '../state/bounds.ts';
import type { Queue } from '../state/queue.ts';
import type { Admission } from './admission.ts';
import type { AdmittedBatch } from './admitted-batch.ts';
import { FORMS } from './forms.ts';

interface Parts {
  readonly admission: Admission;
  readonly channels: Channels;
  /** The queues to which a log of this partition fans out. */
  readonly subscribersOf: (log: ChannelName) => readonly { readonly queue: ChannelName }[];
}

/**
 * Throws if this partition refuses the fan-out. It checks the quotas of all targets, and the memory and the room of its own queues.
 * It stores and reserves nothing.
 */
export function admitFanOut({ admission, channels, subscribersOf }: Parts, request: AdmitRequest): void {
  const subscribers = request.logs.flatMap(({ channel, unreached }) => {
    const skipped = new Set(unreached);
    return subscribersOf(channel).flatMap(({ queue }) => (skipped.has(queue) ? [] : { channel: queue }));
  });
  const targets = [...request.queues, ...request.logs, ...subscribers];
  const size = {
    count: 1,
    bytes: request.largestPartBytes,
    sharedBytes: 0,
    largestBytes: request.largestMessageBytes,
  };
  const admitted = admission.admit(FORMS[request.form], size, targets, request.source);
  if (admitted.form.quota === 'per-message')
    for (const { channel } of targets) admitted.requireQuota(channel);
  for (const { channel } of subscribers) {
    const queue = channels.find(channel);
    if (queue !== undefined) requireMemory(admitted, queue, 0);
  }
  const zeros = new Uint8Array(request.largestMessageBytes);
  let keptBytes = 0;
  for (const target of request.queues) {
    const queue = channels.find(target.channel);
    if (queue === undefined) {
      if (request.needsAllQueues && !channels.exists(target.channel))
        throw new BrokerError('not-found', `Queue '${target.channel}' does not exist`);
      continue;
    }
    requireMemory(admitted, queue, keptBytes);
    if (!queue.groupedQueue.settings.durable) keptBytes = Math.max(keptBytes, target.bodyBytes);
    // A full queue otherwise refuses only its own copies. A lossless form throws `no-room` by itself.
    const isRoute = isInternalSubscriptionName(queue.name);
    const needsRoom = request.allOrNothing || isRoute || admitted.form.room === 'lossless';
    if (!needsRoom || !admitted.checksRoomIn(queue.groupedQueue)) continue;
    if (!hasRoomForAll(admitted, queue, target, { zeros, mayDrop: request.mayDrop }))
      throw isRoute ? routeIsFull(queueIsFull(queue.name)) : queueIsFull(queue.name);
  }
}

export function routeIsFull({ message }: BrokerError): BrokerError {
  return new BrokerError('unavailable', `A route's backlog has reached its limit: ${message}`, NOT_ADMITTED);
}

function requireMemory(admitted: AdmittedBatch, { groupedQueue }: Queue, comingBytes: number): void {
  if (admitted.form.largeHolder === 'transient-only') return;
  const refusal = admitted.memoryRefusal(groupedQueue, comingBytes);
  if (refusal !== undefined) throw new BrokerError('unavailable', refusal, NOT_ADMITTED);
}

/** The copies do not exist yet, so messages of their average size stand for them. */
function hasRoomForAll(
  admitted: AdmittedBatch,
  queue: Queue,
  { channel, messages, bodyBytes }: QueueTarget,
  { zeros, mayDrop }: { readonly zeros: Uint8Array; readonly mayDrop: readonly ChannelName[] },
): boolean {
  let leftBytes = bodyBytes;
  for (let left = messages; left > 0; left--) {
    const body = zeros.subarray(0, Math.floor(leftBytes / left));
    leftBytes -= body.length;
    if (!admitted.hasRoom(queue, { channel, body }, mayDrop)) return false;
  }
  return true;
}
