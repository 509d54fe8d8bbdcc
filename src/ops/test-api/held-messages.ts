// A client keeps working on the messages that it has received, whatever the broker deletes. Its results would reach the next test.
import { realSleep } from '../../base/within.ts';
import { BrokerError } from '../../core/errors.ts';
import { readLags } from './backlog.ts';
import { RESET_PATIENCE_MS, type ResetParts } from './reset-parts.ts';
import type { ReturnedMessages } from './returned-messages.ts';
import { TEST_KIT_POINTS } from './strict-points.ts';

const POINT = TEST_KIT_POINTS['reset-with-held-messages'];
/** Also the time that a client gets to send what follows from its last message. */
const POLL_MS = 25;

interface Held {
  readonly channel: string;
  readonly messages: number;
  readonly holder: 'reader' | 'consumer' | 'unknown';
}

/** Lets consumers finish their messages, if that point is enforced. Resolves with a warning for each channel in which they have not. */
export async function finishHeldMessages(
  parts: ResetParts,
  returned: ReturnedMessages,
): Promise<readonly string[]> {
  const { strict, faults } = parts;
  const waits = strict.enforces(POINT) && faults.outage.mode === undefined;
  const left = returned.countHeld(faults.consumers);
  for (const { channel, messages, holder } of await (waits ? waitForHolders(parts) : findHeld(parts)))
    if (holder !== 'unknown') left.set(channel, (left.get(channel) ?? 0) + messages);
  return [...left].map(([channel, messages]) =>
    strict.unmet(
      POINT,
      channel,
      `At the reset, the consumers of ${channel} had not finished ${messages} of its messages, so their results may reach the next test. Call waitUntilIdle first.`,
    ),
  );
}

async function waitForHolders(parts: ResetParts): Promise<readonly Held[]> {
  const { clock } = parts;
  const startedAt = clock.real.now();
  let changedAt = startedAt;
  let held = await findHeld(parts);
  for (let quietPolls = held.length === 0 ? Infinity : 0; quietPolls < 2;) {
    await purgeWaiting(parts);
    await realSleep(clock, POLL_MS);
    const before = JSON.stringify(held);
    held = await findHeld(parts);
    const now = clock.real.now();
    if (JSON.stringify(held) !== before) changedAt = now;
    quietPolls = held.length === 0 ? quietPolls + 1 : 0;
    const isStuck =
      held.length > 0 && held.every(({ holder }) => now - changedAt >= RESET_PATIENCE_MS[holder]);
    if (isStuck || now - startedAt >= RESET_PATIENCE_MS.total) break;
  }
  return held;
}

/** Otherwise a consumer would get a new message for each one that it finishes. */
async function purgeWaiting({ broker, tracer }: ResetParts): Promise<void> {
  for (const queue of broker.queues('')) {
    const { ready = 0, delayed = 0 } = broker.queueStats(queue) ?? {};
    if (ready + delayed === 0 || tracer.resourceOf(queue) === undefined) continue;
    await broker.purge(queue, { ready: true, delayed: true, inFlight: false }).catch((error: unknown) => {
      if (BrokerError.from(error).kind !== 'not-found') throw error;
    });
  }
}

async function findHeld({ broker, tracer, faults }: ResetParts): Promise<readonly Held[]> {
  const lags = await readLags(broker, tracer, () => true);
  const inLogs = lags.flatMap(({ resource: channel, messages, isStopped }): Held[] =>
    isStopped === true ? [] : [{ channel, messages, holder: 'reader' }],
  );
  const inQueues = broker.queues('').flatMap((queue): Held[] => {
    const { inFlight: messages = 0, consumers = 0, waiters = 0 } = broker.queueStats(queue) ?? {};
    const channel = messages === 0 ? undefined : tracer.resourceOf(queue);
    if (channel === undefined) return [];
    const isRunning = consumers + waiters > 0 || faults.consumers.isRegular(queue);
    return [{ channel, messages, holder: isRunning ? 'consumer' : 'unknown' }];
  });
  return [...inLogs, ...inQueues];
}
