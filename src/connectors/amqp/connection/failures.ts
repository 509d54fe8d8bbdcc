// Tells the search for problems why a client's connection or channel has ended.
import type { Holder } from '../../../base/memory/holder.ts';
import {
  reportConnectionFailure,
  type ConnectionFailure,
} from '../../../transport/net/connection-failures.ts';
import { isBrokersDoing } from '../../kit/reconnect.ts';
import { InExclusiveUse } from '../channel/consuming/consumer.ts';
import type { ChannelHost } from '../channel/host.ts';
import type { MethodName } from '../wire/methods.ts';
import type { ReplyCode, ReplyError } from '../wire/reply.ts';

type LoggedIn = Pick<ChannelHost, 'identity' | 'connection'> | undefined;

/** Clients use these refusals as answers: to see whether something exists or is in use, and to elect one consumer. */
const ANSWERS: Partial<Record<MethodName, readonly ReplyCode[]>> = {
  'queue.declare': [404, 405],
  'exchange.declare': [404],
  'queue.delete': [404, 405, 406],
  'exchange.delete': [404, 406],
};

function report(memory: Holder, session: LoggedIn, failure: ConnectionFailure): void {
  reportConnectionFailure(memory, {
    ...failure,
    user: session?.identity.user,
    name: session?.connection?.name,
  });
}

export function reportSilence(memory: Holder, session: LoggedIn): void {
  report(memory, session, { cause: 'silence', reason: 'The client has missed its heartbeats' });
}

export function reportError(
  memory: Holder,
  session: LoggedIn,
  error: ReplyError,
  culprit: MethodName | undefined,
): void {
  const { code, replyText: reason } = error;
  if (code === 320 || code === 541 || isBrokersDoing(error.cause)) return;
  if (error instanceof InExclusiveUse) return;
  if (culprit !== undefined && ANSWERS[culprit]?.includes(code) === true) return;
  // A refused publish is reported for its sender.
  if (code === 403 && culprit === 'basic.publish') return;
  report(memory, session, {
    cause: code === 403 && session === undefined ? 'refused-login' : 'error',
    reason,
  });
}
