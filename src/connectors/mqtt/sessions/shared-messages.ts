/* The messages of a shared subscription that become one member's own. */
import type { OutgoingMessage } from '../../../core/message.js';
import type { Parts } from '../parts.js';
import { queuedCopy } from '../publishing/copies.js';
import type { Session } from './session.js';
import type { Pending } from './source.js';

/** How long a shared message waits for another member, when the one that got it cannot take it. */
export const OTHER_MEMBER_MS = 1000;

function copyFor(session: Session, { delivery, copy }: Pending, now: number): OutgoingMessage {
  const { id, clientId } = delivery.message;
  const provenance = { source: delivery.channel, parentId: id };
  return queuedCopy({ message: copy, clientId, id, provenance, now }, session, copy);
}

/** A QoS 2 message belongs to the member that was chosen for it [MQTT-4.8.2-4], so it moves to that session's queue first. */
export function moveToSession({ queues, context }: Parts, session: Session, pending: Pending): Promise<void> {
  const { source, delivery } = pending;
  return queues.move(delivery, copyFor(session, pending, context.clock.now())).then(
    () => source.grant([pending]),
    () =>
      source.release(
        [pending],
        { uncounted: true, delayMs: OTHER_MEMBER_MS },
        "the chosen session's queue did not take it",
      ),
  );
}

/**
 * For the unacknowledged messages of a connection that has ended. Those of a shared subscription that no longer exists have no queue to
 * return to, but their delivery must be completed [MQTT-3.10.4-3], so a session that lasts gets them.
 */
export function keepForSession(
  { writer, context, warn }: Parts,
  session: Session,
  unacknowledged: readonly Pending[],
): void {
  if (session.isEnded || !session.isDurable || session.expirySeconds === 0) return;
  const messages = unacknowledged
    .filter(({ source }) => source.options.share?.isEnded === true)
    .sort((a, b) => a.delivery.sequence - b.delivery.sequence)
    .map((pending) => copyFor(session, pending, context.clock.now()));
  if (messages.length === 0) return;
  writer
    .store(messages)
    .catch((error: unknown) =>
      warn('Failed to keep the unacknowledged messages of an MQTT shared subscription', error),
    );
}
