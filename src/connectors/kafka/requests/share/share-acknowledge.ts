import type { Handler } from '../../session/handler.ts';
import { acknowledge, byTopic, lockDurationMs, requireSessionName } from '../../share/acknowledgements.ts';
import { CLOSING } from '../../share/sessions.ts';
import { withGroup } from '../groups/group-call.ts';
import { ResponseDeadline } from '../../share/response-deadline.ts';

export const shareAcknowledge: Handler<'ShareAcknowledge'> = {
  versions: [1, 2],
  handle: (request, call) =>
    withGroup(call, request.groupId ?? '', async () => {
      const { sessions } = call.shared.shares;
      const session = sessions.advance(requireSessionName(request), request.shareSessionEpoch);
      const results = await acknowledge(
        session,
        request,
        call,
        new ResponseDeadline(call, 'ShareAcknowledge', 0),
      );
      if (request.shareSessionEpoch === CLOSING) await sessions.close(session);
      return { acquisitionLockTimeoutMs: lockDurationMs(session, call), responses: byTopic(results) };
    }),
};
