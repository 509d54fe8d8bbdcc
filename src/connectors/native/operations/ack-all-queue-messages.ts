import type { ChannelName } from '../../../core/channel-name.ts';
import { nativeText } from '../errors.ts';
import { ackAllProblem } from '../rules.ts';
import type { NativeService } from '../service.ts';
import type { AckAllQueueMessagesRequest, AckAllQueueMessagesResponse } from '../wire/messages.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { repeatIfInterrupted } from '../../kit/forwarding/repeat.ts';
import { NATIVE_RIGHTS } from '../rights.ts';

/**
 * AckAllQueueMessages removes all ready and delayed messages at once. The wait time is validated
 * but not used. Messages in flight are not affected.
 */
export async function ackAllQueueMessages(
  service: NativeService,
  request: AckAllQueueMessagesRequest,
): Promise<AckAllQueueMessagesResponse> {
  const { requestId } = request;
  const problem = ackAllProblem(request);
  if (problem !== undefined) {
    service.counters.requests_refused++;
    return { requestId, isError: true, error: problem };
  }
  const channel = request.channel as ChannelName;
  try {
    await service.broker.refresh([channel], { waitsForLeader: true });
    requireNeeds(service.client, NATIVE_RIGHTS.AckAllQueueMessages.each.queue, request);
    if (service.broker.queueStats(channel) === undefined) return { requestId };
    const scope = { ready: true, delayed: true, inFlight: false, client: request.clientId };
    // The count lacks what an interrupted attempt has removed.
    const purged = await repeatIfInterrupted(() => service.broker.purge(channel, scope));
    return { requestId, affectedMessages: purged.ready + purged.delayed };
  } catch (caught) {
    return { requestId, isError: true, error: nativeText(caught) };
  }
}
