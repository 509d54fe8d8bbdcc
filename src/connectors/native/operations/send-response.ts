import { nextTurn } from '../../../base/turn.ts';
import { CallError } from '../errors.ts';
import { liveReply } from '../live-mapping.ts';
import { responseProblem } from '../rules.ts';
import type { NativeService } from '../service.ts';
import type { Response } from '../wire/messages.ts';

/**
 * SendResponse answers the request with this ReplyChannel. If nobody waits any more, the response
 * is dropped silently.
 */
export async function sendResponse(
  service: NativeService,
  response: Response,
): Promise<Record<string, never>> {
  const problem = responseProblem(response);
  if (problem !== undefined) {
    service.counters.requests_refused++;
    throw CallError.input(problem);
  }
  service.broker.live.reply(response.replyChannel, liveReply(response));
  service.counters.responses_sent++;
  // Yield, so that the requester gets its response before the responder gets this confirmation.
  await nextTurn();
  return {};
}
