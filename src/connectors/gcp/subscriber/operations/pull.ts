import { logRefusal } from '../../../../base/refusal-log.ts';
import { BrokerError } from '../../../../core/errors.ts';
import type { Delivery, Receiver } from '../../../../core/queue-types.ts';
import { timeoutMs } from '../../../../transport/grpc/timeout.ts';
import { GCP_LIMITS } from '../../config.ts';
import { badArgument, resourceNotFound } from '../../errors.ts';
import { reportHanded } from '../../messages/message-events.ts';
import { hasTransforms } from '../../messages/prepare-delivery.ts';
import type { GcpServices } from '../../services.ts';
import { requireDeliverable } from '../../transforms/transforms-off.ts';
import type { CallEvents } from '../../requests/unary.ts';
import type { PullRequestView } from '../../wire/acknowledge.ts';
import { encodeDeliveries, transformed } from '../received.ts';
import { settle } from '../settle.ts';
import type { LiveSubscription } from '../subscriptions.ts';
import { takingFrom } from '../../../../transport/net/consumer-connection.ts';
import { requeue } from '../../../../core/lease-ends.ts';

const NO_TRAILER = new Uint8Array(0);

/**
 * Delivers up to `max_messages`. If none is ready, it waits up to `pullWaitMs` for the first. The
 * wait ends when the client cancels, so that no message is leased to a client that has left.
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
    consumer: services.client.clientId ?? 'Pull',
    connection: takingFrom(live.name, call.metadata?.connection?.()),
    isIntermediary: hasTransforms(live.info),
  };
  const giveUp = new AbortController();
  const client = { isGone: false };
  call.on('cancelled', () => {
    client.isGone = true;
    giveUp.abort();
  });
  const deliveries = await receive(services, live, { request, receiver, giveUp }, call).catch(
    (caught: unknown) => {
      throw isNotFound(caught) ? resourceNotFound(live.id) : caught;
    },
  );
  if (deliveries.length === 0) return Buffer.alloc(0);
  const changed = hasTransforms(live.info) ? await transformed(services, live, deliveries) : undefined;
  const handed = changed ?? { deliveries };
  const unsent = [...(client.isGone ? handed.deliveries : []), ...(changed?.rest ?? [])];
  if (unsent.length > 0) await settle(services, live, { tokens: unsent, settlement: requeue('unsent') });
  if (client.isGone) return Buffer.alloc(0);
  if (receiver.isIntermediary)
    for (const [i, delivery] of handed.deliveries.entries())
      reportHanded(services, delivery, changed?.messages[i], {
        consumer: receiver.consumer,
        connection: receiver.connection,
      });
  if (handed.deliveries.length === 0) return Buffer.alloc(0);
  counters.delivered += handed.deliveries.length;
  // Concatenated responses form one valid response, because protobuf appends repeated fields.
  return Buffer.concat(encodeDeliveries(live, handed, NO_TRAILER));
}

/** `not-found` from the queue means that the subscription was deleted while the call waited. */
function isNotFound(caught: unknown): boolean {
  return caught instanceof BrokerError && caught.kind === 'not-found';
}

/**
 * Ends the wait before the client's deadline, so that an empty subscription does not cause
 * DEADLINE_EXCEEDED.
 */
function waitMs(call: CallEvents): number {
  const deadlineMs = timeoutMs(call.metadata?.get('grpc-timeout') ?? '') ?? Infinity;
  return Math.max(0, Math.min(GCP_LIMITS.pullWaitMs, deadlineMs - GCP_LIMITS.pullDeadlineMarginMs));
}

async function receive(
  services: GcpServices,
  live: LiveSubscription,
  {
    request,
    receiver,
    giveUp,
  }: { readonly request: PullRequestView; readonly receiver: Receiver; readonly giveUp: AbortController },
  call: CallEvents,
): Promise<readonly Delivery[]> {
  const { config, subscriptions } = services;
  const max = Math.min(request.maxMessages, GCP_LIMITS.pullMessagesMax, live.headroom());
  if (max === 0) {
    const reason = `subscription '${live.id}' has too many unacknowledged messages, so Pull returns none`;
    logRefusal(services, 'CONNECTORS_PUB_SUB_MAX_INFLIGHT_PER_SUBSCRIPTION', reason);
    // This receive takes nothing. It tells the queue that a client polls at the limit, so that traces can say so.
    const dispatchMode = { kind: 'lease', leaseMs: 0 } as const;
    return services.broker.receive({
      ...receiver,
      channel: live.name,
      max: 1,
      inFlightMax: 0,
      waitMs: 0,
      dispatchMode,
    });
  }
  const { waitingPulls } = subscriptions;
  if (waitingPulls.size >= config.maxConcurrentPolls) {
    throw new BrokerError(
      'limit',
      `Too many concurrent Pull calls: at most ${config.maxConcurrentPolls} may wait (CONNECTORS_PUB_SUB_MAX_CONCURRENT_POLLS).`,
    );
  }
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
      connection: receiver.connection,
      isIntermediary: receiver.isIntermediary,
    });
  } finally {
    waitingPulls.delete(giveUp);
  }
}
