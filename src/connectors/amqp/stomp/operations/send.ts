import { ReplyError } from '../../wire/reply.ts';
import { TEMP_QUEUE } from '../destination.ts';
import { StompError } from '../errors.ts';
import { declarationOf } from '../queue-headers.ts';
import { reportRefusedSend } from '../refusals.ts';
import type { SendRoute, StompSession } from '../session.ts';
import { nameWithId } from '../subscription.ts';
import type { Frame } from '../wire/frame.ts';
import type { RecordedPublish, Refusal } from '../../../../transport/publishes/publish-ledger.ts';
import { unansweredRefusalOf } from '../../errors.ts';

const NOT_STORED =
  'a queue did not store the message, because it is full or unavailable; send it again later';

/** SEND publishes a message. Its receipt is sent once the message is stored, or has reached no queue. */
export function send(session: StompSession, frame: Frame): Promise<void> | undefined {
  // A queue's refusal is no answer to one frame, because it ends the connection.
  return session.parts.amqp.ledger.receive(
    false,
    (caught) => refusalFor(frame, caught),
    (recorded) => {
      const onFailure = (caught: unknown): void => answerOrThrow(session, frame, recorded, caught);
      try {
        return take(session, frame, recorded)?.catch(onFailure);
      } catch (caught) {
        onFailure(caught);
        return undefined;
      }
    },
  );
}

/** An error that answers this frame alone may have to wait. The connection reports all others. */
function answerOrThrow(
  session: StompSession,
  frame: Frame,
  recorded: RecordedPublish,
  caught: unknown,
): void {
  const refusal = refusalFor(frame, caught);
  if (!refusal.isAnswered || frame.headers.has('transaction')) throw caught;
  recorded.whenAnswerable(refusal.cause, () => {
    session.parts.onError(caught, frame.headers.get('receipt'));
    recorded.refuse(refusal);
  });
}

function refusalFor({ headers }: Frame, caught: unknown): Refusal {
  if (!(caught instanceof StompError)) return unansweredRefusalOf(caught);
  return { cause: 'invalid-message', isAnswered: !caught.isFatal && headers.has('receipt') };
}

function take(session: StompSession, frame: Frame, recorded: RecordedPublish): Promise<void> | undefined {
  const { headers } = frame;
  if (session.transactions.has(frame)) recorded.accept('in-transaction');
  const route = reporting(session, frame, () => {
    if (headers.has('message-id'))
      throw new StompError('Invalid header', "'message-id' is not allowed on 'SEND'.\n");
    if (headers.has('transaction')) session.transactions.of(frame);
    return session.sendCache.routeOf(frame);
  });
  if (needsQueue(session, route) || missingReplyQueue(session, frame) !== undefined) {
    return declareQueues(session, frame, route).then(
      () => publish(session, frame, route, recorded),
      (caught: unknown) => {
        reportRefusedSend(session, frame, caught);
        throw caught;
      },
    );
  }
  publish(session, frame, route, recorded);
  return undefined;
}

function reporting<T>(session: StompSession, frame: Frame, step: () => T): T {
  try {
    return step();
  } catch (caught) {
    reportRefusedSend(session, frame, caught);
    throw caught;
  }
}

function needsQueue(session: StompSession, { destination }: SendRoute): boolean {
  return destination.kind === 'queue' && !session.isDeclared(destination.key);
}

/** The private queue behind a `/temp-queue/` in the `reply-to` header, once it exists. */
function replyQueue(session: StompSession, { headers }: Frame): string | undefined {
  const replyTo = headers.get('reply-to');
  return replyTo?.startsWith(TEMP_QUEUE) === true
    ? session.subscriptions.get(`T_${replyTo}`)?.options.queue
    : undefined;
}

function missingReplyQueue(session: StompSession, frame: Frame): string | undefined {
  const replyTo = frame.headers.get('reply-to');
  return replyTo?.startsWith(TEMP_QUEUE) === true && replyQueue(session, frame) === undefined
    ? replyTo
    : undefined;
}

async function declareQueues(session: StompSession, frame: Frame, route: SendRoute): Promise<void> {
  if (needsQueue(session, route))
    await session.declare(declarationOf(route.destination.key, 'queue', frame.headers));
  const replyTo = missingReplyQueue(session, frame);
  if (replyTo === undefined) return;
  const name = nameWithId(replyTo);
  const queue = await session.declare(declarationOf('', 'exchange', new Map()));
  await session.consume({ name, mode: 'auto', queue, kind: 'queue' });
}

function publish(
  session: StompSession,
  frame: Frame,
  { target }: SendRoute,
  recorded: RecordedPublish,
): void {
  const { headers, body } = frame;
  const { sendCache, transactions, parts } = session;
  const properties = reporting(session, frame, () =>
    sendCache.propertiesOf(headers, replyQueue(session, frame)),
  );
  const receipt = headers.get('receipt');
  if (headers.has('transaction')) {
    transactions.holdSend(transactions.of(frame), { target, properties, body, receipt });
    return;
  }
  const message = { publish: target, properties, body };
  // Without a receipt, only the message's trace shows that a queue refused it, as with an AMQP publish without confirms.
  if (receipt === undefined) session.sends.publish(recorded, message);
  else {
    recorded.isRefusalFatal = true;
    session.sends.publish(recorded, message, (outcome) => {
      if (outcome === 'refused') parts.onError(new ReplyError(506, NOT_STORED), receipt);
      else parts.output.receipt(receipt);
    });
  }
}
