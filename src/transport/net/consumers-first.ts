// The first phases of closing many connections. See docs/adr/0092.
import type { Socket } from 'node:net';
// These waits are part of every stop, so they cannot depend on a clock that an embedding program may hold still.
import { setTimeout } from 'node:timers/promises';
import { hasWaitingSlices } from '../../base/slices.ts';
import { inputOf } from './connection-input.ts';
import { pollThreadsOf } from './threads/thread-socket.ts';

/** The longest wait for consumers to settle what they hold. No deliveries reach them meanwhile. */
const SETTLE_MS_MAX = 1_000;
/** Also the time that a publish may take longer to arrive than an acknowledgement which was sent after it. */
const POLL_MS = 50;
/** A client from which more than this was read between two polls may have a backlog. */
const BACKLOG_BYTES = 64 * 1024;

export interface DrainablePeer {
  /**
   * Stops pushing messages to the client. Returns whether it holds some, or has settled one since the last call.
   * It is absent, or returns undefined, for a client that gets an answer to each of its requests.
   */
  endDeliveries?(): boolean | undefined;
  /** Asks the peer to disconnect, and closes the socket once the work in progress has finished. */
  drain(): void;
}

/**
 * Ends deliveries, waits for the consumers, and drains those that are too slow. Once it resolves, no acknowledgement can follow,
 * so the other connections may close. A relay may have published on any of them, without waiting for the outcome.
 * It resolves with the milliseconds that it has waited.
 */
export async function dismissConsumers(
  peers: () => Iterable<readonly [Socket, DrainablePeer]>,
  graceMs: number,
  beforeClosing?: () => void,
): Promise<number> {
  const waitMsMax = Math.min(SETTLE_MS_MAX, graceMs / 2);
  let waitedMs = 0;
  const bytesRead = new Map<Socket, number>();
  let consumers: DrainablePeer[];
  for (; ; waitedMs += POLL_MS) {
    consumers = [];
    let isBehind = false;
    for (const [socket, peer] of peers()) {
      const isConsuming = peer.endDeliveries?.();
      if (isConsuming === undefined) continue;
      if (isConsuming) consumers.push(peer);
      isBehind ||= hasBacklog(socket, bytesRead.get(socket));
      bytesRead.set(socket, socket.bytesRead);
    }
    if (waitedMs + POLL_MS > waitMsMax || (consumers.length === 0 && !isBehind)) break;
    await waitForInput(peers);
  }
  beforeClosing?.();
  for (const consumer of consumers) consumer.drain();
  if (consumers.length === 0 || waitedMs === 0) return waitedMs;
  await waitForInput(peers);
  return waitedMs + POLL_MS;
}

/** An I/O thread that is behind may have a publish whose acknowledgement has already arrived through another thread. */
async function waitForInput(peers: () => Iterable<readonly [Socket, DrainablePeer]>): Promise<void> {
  await setTimeout(POLL_MS);
  await pollThreadsOf(Array.from(peers(), ([socket]) => socket));
}

function hasBacklog(socket: Socket, bytesReadBefore = -Infinity): boolean {
  return (
    socket.bytesRead - bytesReadBefore > BACKLOG_BYTES ||
    inputOf(socket).reasons !== undefined ||
    hasWaitingSlices()
  );
}
