import type { ChannelName } from '../../../core/channel-name.ts';
import type { Delivery, PeekedMessage } from '../../../core/queue-types.ts';
import { InjectedFault } from '../../../core/ports/faults.ts';
import { nativeText } from '../errors.ts';
import { NATIVE_LIMITS } from '../limits.ts';
import { deliveredQueueMessages } from '../queue-message-mapping.ts';
import { receiveProblem } from '../rules.ts';
import type { NativeService } from '../service.ts';
import type { ReceiveQueueMessagesRequest, ReceiveQueueMessagesResponse } from '../wire/messages.ts';
import type { Caller } from '../calls.ts';
import { channelNamer } from '../queues/channel-namer.ts';
import { takingFrom } from '../../../transport/net/consumer-connection.ts';
import { requireNeeds, authorize } from '../../kit/access/declarations.ts';
import { NATIVE_RIGHTS } from '../rights.ts';
import { readableQueue } from '../queues/queue-names.ts';

/**
 * ReceiveQueueMessages waits for a message and removes messages as they are delivered. With IsPeek,
 * it only reads the ready messages: it does not wait, lease or count a delivery. Errors are
 * reported in the response.
 */
export async function receiveQueueMessages(
  service: NativeService,
  request: ReceiveQueueMessagesRequest,
  caller: Caller,
): Promise<ReceiveQueueMessagesResponse> {
  const head = { requestId: request.requestId, isPeek: request.isPeek };
  const problem = receiveProblem(request);
  if (problem !== undefined) {
    service.counters.requests_refused++;
    return { ...head, isError: true, error: problem };
  }
  try {
    const rights = NATIVE_RIGHTS.ReceiveQueueMessages;
    requireNeeds(service.client, rights.each.queue, request);
    const audit = authorize(service.client, 'ReceiveQueueMessages', rights, request);
    const seen = request.isPeek ? await peek(service, request) : await take(service, request, caller);
    audit?.();
    const nameOf = channelNamer(service.broker, request.channel);
    const messages = deliveredQueueMessages<Delivery | PeekedMessage>(seen, ({ channel }) => nameOf(channel));
    return { ...head, messages, messagesReceived: messages.length };
  } catch (caught) {
    // Clients retry a status, but not an error in the answer.
    if (caught instanceof InjectedFault) throw caught;
    return { ...head, isError: true, error: nativeText(caught) };
  }
}

async function peek(
  { broker }: NativeService,
  request: ReceiveQueueMessagesRequest,
): Promise<readonly PeekedMessage[]> {
  const channel = request.channel as ChannelName;
  await broker.refresh([channel], { waitsForLeader: true });
  if (broker.queueStats(channel) === undefined) return [];
  return broker.peek(channel, request.maxNumberOfMessages);
}

async function take(
  service: NativeService,
  request: ReceiveQueueMessagesRequest,
  caller: Caller,
): Promise<readonly Delivery[]> {
  const wait = new AbortController();
  const end = (): void => wait.abort();
  const leave = service.sessions.enter({ drain: end });
  caller.on('cancelled', end);
  try {
    const deliveries = await service.broker.receive({
      channel: readableQueue(service, request.channel as ChannelName),
      max: request.maxNumberOfMessages,
      maxBytes: NATIVE_LIMITS.responseBytes,
      waitMs: (request.waitTimeSeconds || NATIVE_LIMITS.waitSecondsDefault) * 1000,
      dispatchMode: { kind: 'auto' },
      createMissing: true,
      consumer: request.clientId,
      connection: takingFrom(request.channel, caller.metadata?.connection?.()),
      signal: wait.signal,
    });
    service.counters.messages_delivered += deliveries.length;
    return deliveries;
  } finally {
    leave();
    caller.off('cancelled', end);
  }
}
