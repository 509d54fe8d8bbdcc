import type { DeliveryState } from '../delivery-state.ts';
import type { LinkSession } from '../dialect.ts';
import type { Outbound } from '../frames/output.ts';
import type { Begin } from '../frames/performatives.ts';
import type { Disposition, Flow, LinkFlow, SessionFlow } from '../frames/traffic.ts';
import { distance, next, type ConnectionState } from './shared.ts';

/** In frames. It is renewed when half is used, because link credit and `Intake` are what limits a client. */
const INCOMING_WINDOW = 1 << 20;
const OUTGOING_WINDOW = 0x7fff_ffff;

interface Writer {
  /** Writes what waits, as far as the session allows. */
  pump(): void;
}

export interface Unsettled {
  onDisposition(isSettled: boolean, state: DeliveryState | undefined): void;
}

/** The windows and delivery ids of one session (section 2.5.6), which its links write through. */
export class SessionTraffic implements LinkSession, SessionFlow {
  readonly connection: ConnectionState;
  readonly channel: number;
  readonly end: LinkSession['end'];
  readonly incomingWindow = INCOMING_WINDOW;
  readonly outgoingWindow = OUTGOING_WINDOW;
  nextIncomingId: number;
  nextOutgoingId = 0;
  isEnded = false;
  hasSettledRange = false;
  /** Outgoing deliveries by id. */
  readonly unsettled = new Map<number, Unsettled>();
  readonly #waiting = new Set<Writer>();
  /** The link that has written a part of a message. It goes on first, because not every client takes interleaved messages. */
  #midMessage: Writer | undefined;
  #clientWindow: number;
  #framesSinceFlow = 0;
  #nextDeliveryId = 0;

  constructor(connection: ConnectionState, channel: number, begin: Begin, end: LinkSession['end']) {
    this.end = end;
    this.connection = connection;
    this.channel = channel;
    this.nextIncomingId = begin.nextOutgoingId;
    this.#clientWindow = begin.incomingWindow;
  }

  get transactionParts(): LinkSession['transactionParts'] {
    return this.connection.transactionParts;
  }

  get isBlocked(): boolean {
    return this.#clientWindow === 0 || this.connection.output.isBlocked;
  }

  /** Calls the writer's `pump` once when the session is no longer blocked. */
  wait(writer: Writer): void {
    this.#waiting.add(writer);
    if (this.connection.output.isBlocked) this.connection.output.wait(this);
  }

  forget(writer: Writer): void {
    this.#waiting.delete(writer);
    if (this.#midMessage === writer) this.#midMessage = undefined;
  }

  pump(): void {
    if (!this.isBlocked) this.#midMessage?.pump();
    for (const writer of this.#waiting) {
      if (this.isBlocked) break;
      this.#waiting.delete(writer);
      writer.pump();
    }
    if (this.#waiting.size > 0 && this.connection.output.isBlocked) this.connection.output.wait(this);
  }

  takeDeliveryId(): number {
    const id = this.#nextDeliveryId;
    this.#nextDeliveryId = next(id);
    return id;
  }

  /** Writes frames of a message until it is complete, which gives true, or the session is blocked. It must not be blocked at the start. */
  write(writer: Writer, message: Outbound): boolean {
    do {
      this.#clientWindow--;
      this.nextOutgoingId = next(this.nextOutgoingId);
      this.connection.output.transfer(this.channel, message);
    } while (message.leftBytes > 0 && !this.isBlocked);
    this.#midMessage = message.leftBytes > 0 ? writer : undefined;
    return message.leftBytes === 0;
  }

  writeFlow(link?: LinkFlow): void {
    this.#framesSinceFlow = 0;
    this.connection.output.flow(this.channel, this, link);
  }

  countTransfer(): void {
    this.nextIncomingId = next(this.nextIncomingId);
    if (++this.#framesSinceFlow >= INCOMING_WINDOW / 2) this.writeFlow();
  }

  onFlow({ nextIncomingId = 0, incomingWindow }: Flow): void {
    const unseenFrames = Math.max(0, distance(this.nextOutgoingId, nextIncomingId));
    this.#clientWindow = Math.max(0, incomingWindow - unseenFrames);
    this.pump();
  }

  onDisposition({ isReceiver, first, last, isSettled, state }: Disposition): void {
    // Incoming deliveries are settled together with their outcome, so their sender has nothing to add.
    if (!isReceiver) return;
    const span = distance(last, first);
    if (span > 0) this.hasSettledRange = true;
    if (state?.kind === 'transactional' && !(this.unsettled.has(first) && this.unsettled.has(last)))
      this.transactionParts.refuse(state);
    if (span < this.unsettled.size) {
      for (let step = 0; step <= span; step++)
        this.unsettled.get(next(first, step))?.onDisposition(isSettled, state);
      return;
    }
    // A range can name two billion ids, so the deliveries are visited instead.
    const named = [...this.unsettled.keys()].filter((id) => (id - first) >>> 0 <= span);
    for (const id of named) this.unsettled.get(id)?.onDisposition(isSettled, state);
  }
}
