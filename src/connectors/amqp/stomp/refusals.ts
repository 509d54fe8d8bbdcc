import { logRefusal } from '../../../base/refusal-log.ts';
import type { ConnectionContext } from '../connection/context.ts';
import { reportRefusedPublish } from '../tracing/refused-publishes.ts';
import { replyErrorOf } from '../errors.ts';
import { NO_PROPERTIES } from '../wire/properties.ts';
import { ReplyError } from '../wire/reply.ts';
import { StompError } from './errors.ts';
import type { StompSession } from './session.ts';
import { BodyTooLarge, FrameError } from './wire/frame-parser.ts';
import type { Frame } from './wire/frame.ts';
import { describeTooLarge } from '../publishing/too-large.ts';

/** The ERROR frame for whatever was caught. It also counts the refusal, and logs what an operator needs to know of it. */
export function refusalOf(
  caught: unknown,
  context: ConnectionContext,
  session: StompSession | undefined,
): StompError {
  context.counters.refused_commands_total++;
  if (caught instanceof StompError) return caught;
  if (caught instanceof BodyTooLarge && session !== undefined) {
    const error = new ReplyError(
      406,
      describeTooLarge(context.strict, caught.bodyBytes, context.config.maxMessageSize),
    );
    logRefusal(context, 'CONNECTORS_AMQP_MAX_MESSAGE_SIZE', caught.message);
    if (caught.frame.command === 'SEND') reportRefusedSend(session, caught.frame, error, caught.bodyBytes);
    return StompError.of(error);
  }
  if (caught instanceof BodyTooLarge)
    return new StompError('Illegal command', 'You must log in using CONNECT first', true);
  if (caught instanceof FrameError) return new StompError('Malformed frame', `${caught.message}\n`, true);
  const error = replyErrorOf(caught);
  if (error.code === 541 && error !== caught)
    context.log.error('Internal error while serving a STOMP client', { error: caught });
  // The AMQP model logs the settings behind its own refusals, except for those of the login.
  if (session === undefined && error.setting !== undefined) logRefusal(context, error.setting, error.message);
  return StompError.of(error);
}

/** Gives a SEND frame a trace although it was refused before it became a publish. */
export function reportRefusedSend(
  session: StompSession,
  frame: Frame,
  caught: unknown,
  bodyBytes?: number,
): void {
  const host = session.parts.amqp.session;
  if (!host.events.isObserved) return;
  const { headers, body } = frame;
  let route = { exchange: '', routingKey: headers.get('destination')?.slice(0, 200) ?? '' };
  let properties = NO_PROPERTIES;
  try {
    route = session.sendCache.routeOf(frame).target.args;
    properties = session.sendCache.propertiesOf(headers, undefined);
  } catch {
    // The trace shows what could be translated, and its reason names the rest.
  }
  const error = caught instanceof StompError ? new ReplyError(406, caught.message.trim()) : caught;
  reportRefusedPublish(host, { route, properties, body, bodyBytes }, error);
}
