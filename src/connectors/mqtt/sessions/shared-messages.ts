/* The messages of a shared subscription that become one member's own. */
import type { NumberMap } from '../../../base/number-map.js';
import { BrokerError } from '../../../core/errors.js';
import type { OutgoingMessage } from '../../../core/message.js';
import type { Parts } from '../parts.js';
import { queuedCopy } from '../publishing/copies.js';
import type { Session } from './session.js';
import type { Share } from './shares.js';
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
 * The QoS 1 messages that one connection has yet to acknowledge to shared subscriptions that it has left. They return to their queue when
 * the connection ends. A subscription that ends first has no queue, but their delivery must be completed [MQTT-3.10.4-3], so they move to
 * the session's queue. Each copy then takes its original's place among the messages in flight, and is not sent again.
 */
export class LeftShares {
  readonly #parts: Parts;
  readonly #session: Session;
  readonly #inFlight: NumberMap<Pending>;
  readonly #onMoved: () => void;
  readonly #shares = new Set<Share>();
  readonly #moves = new Set<Promise<void>>();
  /** The packet identifiers of the copies that the session's queue has not dispatched yet, by their sequences. */
  readonly #expected = new Map<number, number>();
  #isStopped = false;

  /** `inFlight` is the connection's, by packet identifier. `onMoved` is called when no move is under way any more. */
  constructor(parts: Parts, session: Session, inFlight: NumberMap<Pending>, onMoved: () => void) {
    this.#parts = parts;
    this.#session = session;
    this.#inFlight = inFlight;
    this.#onMoved = onMoved;
  }

  /** A copy may be dispatched before its sequence is known, so the session's own messages must wait meanwhile. */
  get isMoving(): boolean {
    return this.#moves.size > 0;
  }

  add(share: Share): void {
    if (share.isEnded) return;
    this.#shares.add(share);
    share.formerMembers.add(this);
  }

  remove(share: Share): void {
    this.#shares.delete(share);
    share.formerMembers.delete(this);
  }

  /** Begins to write before it returns. Rejects if the store fails. Messages that the session's queue has no room for stay in flight. */
  async moveFrom(share: Share): Promise<void> {
    const held = [...this.#inFlight]
      .filter(([, pending]) => pending.source.options.share === share && !pending.isSettling)
      .sort(([, a], [, b]) => bySequence(a, b));
    for (const [packetId, pending] of this.#sessionLasts() ? held : []) {
      const move: Promise<void> = this.#move(packetId, pending).finally(() => {
        this.#moves.delete(move);
        if (!this.isMoving) this.#onMoved();
      });
      this.#moves.add(move);
    }
    await Promise.all(this.#moves);
  }

  /** Returns whether a message of the session's queue is the copy of one that has been sent already. The caller then forgets it. */
  claim(copy: Pending): boolean {
    const { sequence } = copy.delivery;
    const packetId = this.#expected.get(sequence);
    if (packetId === undefined) return false;
    this.#expected.delete(sequence);
    if (this.#inFlight.get(packetId)?.movedTo === sequence) this.#inFlight.set(packetId, copy);
    else copy.source.ack(copy);
    return true;
  }

  /** For a connection that has ended. The messages that could not move when their subscription ended get a second try. */
  stop(unacknowledged: readonly Pending[]): void {
    this.#isStopped = true;
    for (const share of this.#shares) this.remove(share);
    this.#keep(unacknowledged);
  }

  async #move(packetId: number, pending: Pending): Promise<void> {
    const { queues, context } = this.#parts;
    const { source, delivery } = pending;
    pending.isSettling = true;
    try {
      pending.movedTo = await queues.move(delivery, copyFor(this.#session, pending, context.clock.now()));
      this.#expected.set(pending.movedTo, packetId);
      source.grant([pending]);
    } catch (error) {
      pending.isSettling = false;
      if (this.#isStopped) {
        this.#keep([pending]);
        source.release([pending], { uncounted: false }, 'the connection closed');
      } else if (this.#inFlight.get(packetId) !== pending) source.ack(pending);
      if (BrokerError.from(error).kind !== 'limit') throw error;
    }
  }

  #keep(unacknowledged: readonly Pending[]): void {
    const { writer, context, warn } = this.#parts;
    const orphans = unacknowledged.filter(({ source }) => source.options.share?.isEnded === true);
    if (orphans.length === 0 || !this.#sessionLasts()) return;
    writer
      .store(orphans.sort(bySequence).map((one) => copyFor(this.#session, one, context.clock.now())))
      .catch((error: unknown) =>
        warn('Failed to keep the unacknowledged messages of an MQTT shared subscription', error),
      );
  }

  #sessionLasts(): boolean {
    const { isEnded, isDurable, expirySeconds } = this.#session;
    return !isEnded && isDurable && expirySeconds > 0;
  }
}

function bySequence(a: Pending, b: Pending): number {
  return a.delivery.sequence - b.delivery.sequence;
}
