import { BrokerError } from '../../../core/errors.ts';
import { TEXTS } from '../error-texts.ts';
import { CallError } from '../errors.ts';
import { newRequest, outgoingResponse } from '../live-mapping.ts';
import { requestProblem } from '../rules.ts';
import type { ClientService } from '../service.ts';
import type { OutgoingResponse, Request } from '../wire/messages.ts';
import type { Caller } from '../calls.ts';
import { MANAGEMENT_CHANNEL, manageChannels } from '../channels/manage-channels.ts';
import { reporting, reportRefused } from '../refused-sends.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { NATIVE_RIGHTS } from '../rights.ts';

/**
 * SendRequest sends a command or query and returns its first response, even one with
 * Executed=false. Without a responder, or without a response in time, it fails with Error 301 when
 * the timeout expires. The broker itself answers on the management channel.
 */
export async function sendRequest(
  service: ClientService,
  request: Request,
  caller: Caller,
): Promise<OutgoingResponse> {
  const problem = requestProblem(request);
  if (problem !== undefined) {
    service.counters.requests_refused++;
    reportRefused(service, request, problem);
    throw CallError.input(problem);
  }
  if (request.channel === MANAGEMENT_CHANNEL) return manageChannels(service, request);
  if (request.requestId === '') request.requestId = service.ids.uuid();
  service.counters.requests_sent++;
  const pending = reporting(service, request, () => {
    requireNeeds(service.client, NATIVE_RIGHTS.SendRequest.each.request, request);
    return service.broker.live.request(newRequest(request));
  });
  const wait = { isCancelled: false };
  const end = (): void => {
    wait.isCancelled = true;
    pending.cancel();
  };
  const leave = service.sessions.enter({ drain: end });
  caller.on('cancelled', end);
  try {
    const reply = await pending.reply;
    if (reply !== undefined) return outgoingResponse(reply, request.requestId);
    if (service.sessions.draining) throw new BrokerError('draining', TEXTS.shutdown);
    if (!wait.isCancelled) service.counters.requests_timed_out++;
    throw CallError.input(TEXTS.requestTimeout);
  } finally {
    leave();
    caller.off('cancelled', end);
  }
}
