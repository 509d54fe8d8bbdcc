import { logRefusal } from '../../../../base/refusal-log.js';
import { BrokerError } from '../../../../core/errors.js';
import type { Delivery, Receiver } from '../../../../core/queue-types.js';
import { timeoutMs } from '../../../kit/grpc/timeout.js';
import { GCP_LIMITS } from '../../config.js';
import { badArgument, resourceNotFound } from '../../errors.js';
import { reportHanded } from '../../messages/message-events.js';
import { hasTransforms } from '../../messages/prepare-delivery.js';
import type { GcpServices } from '../../services.js';
import { requireDeliverable } from '../../transforms/transforms-off.js';
import type { CallEvents } from '../../requests/unary.js';
import type { PullRequestView } from '../../wire/acknowledge.js';
import { encodeDeliveries, transformed } from '../received.js';
import type { LiveSubscription } from '../subscriptions.js';

const NO_TRAILER = new Uint8Array(0);

/**
 * Hands out up to `max_messages`. Without any it waits a few seconds for a first one, which ends when the client gives up:
 * no message is leased to nobody.
 */
export async function pull(
  services: GcpServices,
  request: PullRequestView,
  call: CallEvents,
): Promise<Buffer> {
  const { clock, subscriptions, counters } = services;
  const live = subscriptions.require(request.subscription);
  if (request.maxMessages < 1) throw badArgument('max_messages');
  live.requirePullable();
  requireDeliverable(services.config, live.info);
  live.used(clock.now());
  const receiver = {
    consumer: services.client?.clientId ?? 'Pull',
    isIntermediary: hasTransforms(live.info),
  };
  const deliveries = await receive(services, live, { request, receiver }, call).catch((caught: unknown) => {
    throw isNotFound(caught) ? resourceNotFound(live.id) : caught;
  });
  if (deliveries.length === 0) return Buffer.alloc(0);
  const changed = hasTransforms(live.info) ? await transformed(services, live, deliveries) : undefined;
  const handed = changed ?? { deliveries };
  if (receiver.isIntermediary)
    for (const [i, delivery] of handed.deliveries.entries())
      reportHanded(services, delivery, changed?.messages[i], { consumer: receiver.consumer });
  if (handed.deliveries.length === 0) return Buffer.alloc(0);
  counters.delivered += handed.deliveries.length;
  // Should they take several responses, these joined are one: protobuf appends the lists.
  return Buffer.concat(encodeDeliveries(live, handed, NO_TRAILER));
}

/** The queue went while the call waited: its subscription did. */
function isNotFound(caught: unknown): boolean {
  return caught instanceof BrokerError && caught.kind === 'not-found';
}

/** Not as long as to the client's deadline: it would hear DEADLINE_EXCEEDED where there is nothing to pull. */
function waitMs(call: CallEvents): number {
  const deadlineMs = timeoutMs(call.metadata?.get('grpc-timeout') ?? '') ?? Infinity;
  return Math.max(0, Math.min(GCP_LIMITS.pullWaitMs, deadlineMs - GCP_LIMITS.pullDeadlineMarginMs));
}

async function receive(
  services: GcpServices,
  live: LiveSubscription,
  { request, receiver }: { readonly request: PullRequestView; readonly receiver: Receiver },
  call: CallEvents,
): Promise<readonly Delivery[]> {
  const { config, subscriptions } = services;
  const max = Math.min(request.maxMessages, GCP_LIMITS.pullMessagesMax, live.headroom());
  if (max === 0) {
    const reason = `subscription '${live.id}' has too many unacknowledged messages, so Pull returns none`;
    logRefusal(services, 'CONNECTORS_PUB_SUB_MAX_INFLIGHT_PER_SUBSCRIPTION', reason);
    return [];
  }
  const { waitingPulls } = subscriptions;
  if (waitingPulls.size >= config.maxConcurrentPolls) {
    throw new BrokerError(
      'limit',
      `Too many concurrent Pull calls: at most ${config.maxConcurrentPolls} may wait (CONNECTORS_PUB_SUB_MAX_CONCURRENT_POLLS).`,
    );
  }
  const giveUp = new AbortController();
  call.on('cancelled', () => giveUp.abort());
  waitingPulls.add(giveUp);
  try {
    return await services.brokerWithFaults.receive({
      channel: live.name,
      max,
      maxBytes: GCP_LIMITS.responseBytes,
      waitMs: request.returnImmediately ? 0 : waitMs(call),
      dispatchMode: { kind: 'lease', leaseMs: live.info.resource.ackDeadlineSeconds * 1000 },
      perSubChannelMax: 1,
      groupBatches: live.batchesKeys,
      signal: giveUp.signal,
      consumer: receiver.consumer,
      isIntermediary: receiver.isIntermediary,
    });
  } finally {
    waitingPulls.delete(giveUp);
  }
}
