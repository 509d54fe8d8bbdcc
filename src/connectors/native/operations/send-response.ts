import { nextTurn } from '../../../base/turn.js';
import { CallError } from '../errors.js';
import { liveReply } from '../live-mapping.js';
import { responseProblem } from '../rules.js';
import type { NativeService } from '../service.js';
import type { Response } from '../wire/messages.js';

/** SendResponse: answers a request by its ReplyChannel. An answer nobody waits for any more is dropped without a word. */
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
  // Who asked waits for the answer; who gave it waits for nothing, and comes second.
  await nextTurn();
  return {};
}
