import { utf8, type ByteReader, type ByteWriter } from '../../base/bytes.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { AppendResult, LogEvent } from '../../core/log-types.ts';
import { MessageView, type Translators } from '../../core/message-codec.ts';
import type { StoredMessage } from '../../core/message.ts';
import type {
  Delivery,
  PeekedMessage,
  SendOutcome,
  SendResult,
  SettleResult,
} from '../../core/queue-types.ts';
import type { NamesIn, NamesOut } from './values.ts';
import {
  type ErrorText,
  readError,
  readErrorText,
  readNumber,
  writeErrorCode,
  writeErrorText,
  writeNumber,
} from './values.ts';

/** What the decoders of answers need: the session's table of names, and the message translators. */
export interface Reading {
  readonly names: NamesIn;
  readonly translators: Translators;
}

const REFUSED = 1;
const DUPLICATE = 2;
const TIMED = 4;

export function writeOutcomes(w: ByteWriter, outcomes: readonly SendOutcome[], names: NamesOut): void {
  w.varint(outcomes.length);
  for (const outcome of outcomes) {
    if (!outcome.ok) {
      w.u8(REFUSED);
      writeErrorText(w, outcome.error);
      continue;
    }
    const isTimed = outcome.expiresAt !== 0 || outcome.delayedTo !== 0;
    w.u8((outcome.duplicate ? DUPLICATE : 0) | (isTimed ? TIMED : 0));
    names.write(w, outcome.channel);
    writeNumber(w, outcome.sequence);
    writeNumber(w, outcome.enqueuedAt);
    if (isTimed) {
      writeNumber(w, outcome.expiresAt);
      writeNumber(w, outcome.delayedTo);
    }
    w.text(outcome.id);
  }
  for (const outcome of outcomes) if (!outcome.ok) writeErrorCode(w, outcome.error);
}

class RemoteSendResult implements SendResult {
  readonly ok = true;
  readonly duplicate: boolean;
  readonly channel: ChannelName;
  readonly sequence: number;
  readonly enqueuedAt: number;
  readonly expiresAt: number;
  readonly delayedTo: number;
  readonly #bytes: Uint8Array;
  readonly #idAt: number;
  readonly #idEnd: number;

  constructor(r: ByteReader, names: NamesIn, flags: number) {
    this.duplicate = (flags & DUPLICATE) !== 0;
    this.channel = names.read(r) as ChannelName;
    this.sequence = readNumber(r);
    this.enqueuedAt = readNumber(r);
    this.expiresAt = (flags & TIMED) === 0 ? 0 : readNumber(r);
    this.delayedTo = (flags & TIMED) === 0 ? 0 : readNumber(r);
    const idBytes = r.varint();
    this.#bytes = r.buffer;
    this.#idAt = r.at;
    r.skip(idBytes);
    this.#idEnd = r.at;
  }

  // The id is decoded only on demand, because most senders never read it.
  get id(): string {
    return utf8(this.#bytes, this.#idAt, this.#idEnd);
  }
}

export function readOutcomes(r: ByteReader, { names }: Pick<Reading, 'names'>): SendOutcome[] {
  const outcomes: (RemoteSendResult | ErrorText)[] = [];
  for (let left = r.varint(); left > 0; left--) {
    const flags = r.u8();
    outcomes.push(flags === REFUSED ? readErrorText(r) : new RemoteSendResult(r, names, flags));
  }
  return outcomes.map((one) =>
    one instanceof RemoteSendResult ? one : { ok: false, error: readError(r, one) },
  );
}

export function writeAppended(w: ByteWriter, results: readonly AppendResult[]): void {
  w.varint(results.length);
  for (const { sequence, id, storedAt } of results) {
    writeNumber(w, sequence);
    w.text(id);
    writeNumber(w, storedAt);
  }
}

export function readAppended(r: ByteReader): AppendResult[] {
  const results: AppendResult[] = [];
  for (let left = r.varint(); left > 0; left--)
    results.push({ sequence: readNumber(r), id: r.text(), storedAt: readNumber(r) });
  return results;
}

export function writeSettled(w: ByteWriter, { refused, kept = [] }: SettleResult): void {
  w.varint(refused.length);
  for (const index of refused) w.varint(index);
  for (const index of kept) w.varint(index);
}

const NOTHING_REFUSED: SettleResult = { refused: [] };

export function readSettled(r: ByteReader): SettleResult {
  const length = r.varint();
  if (length === 0) return NOTHING_REFUSED;
  const refused = Array.from({ length }, () => r.varint());
  const kept: number[] = [];
  while (!r.done) kept.push(r.varint());
  return kept.length === 0 ? { refused } : { refused, kept };
}

/** Messages are sent in their stored encoding, so they need not be encoded again. */
export function viewOf(message: StoredMessage): MessageView {
  if (message instanceof MessageView) return message;
  throw new TypeError('Only a stored message can be sent to another node');
}

const REDELIVERED = 1;
const LEASED = 2;
/** The expiry, delay, dead-letter source and receive limit follow. Most messages have none of them. */
const EXTRAS = 4;

export function writeDeliveries(w: ByteWriter, deliveries: readonly Delivery[], names: NamesOut): void {
  w.varint(deliveries.length);
  for (const delivery of deliveries) {
    const { leaseEndsAt, enqueuedAt, expiresAt, delayedTo, reRoutedFrom, maxReceiveCount } = delivery;
    const hasExtras = expiresAt !== 0 || delayedTo !== 0 || reRoutedFrom !== '' || maxReceiveCount !== 0;
    w.u8(
      (delivery.redelivered ? REDELIVERED : 0) |
        (leaseEndsAt === undefined ? 0 : LEASED) |
        (hasExtras ? EXTRAS : 0),
    );
    names.write(w, delivery.channel);
    writeNumber(w, delivery.sequence);
    writeNumber(w, delivery.attempt);
    writeNumber(w, enqueuedAt);
    writeNumber(w, delivery.receiveCount);
    writeNumber(w, delivery.firstReceivedAt);
    if (leaseEndsAt !== undefined) writeNumber(w, leaseEndsAt);
    if (hasExtras) {
      writeNumber(w, expiresAt);
      writeNumber(w, delayedTo);
      names.write(w, reRoutedFrom);
      writeNumber(w, maxReceiveCount);
    }
    w.block(viewOf(delivery.message).payload);
  }
}

/** A delivery whose message is a view of the received frame, not a copy. */
export class RemoteDelivery implements Delivery {
  readonly channel: ChannelName;
  readonly sequence: number;
  readonly attempt: number;
  readonly enqueuedAt: number;
  readonly receiveCount: number;
  readonly redelivered: boolean;
  readonly firstReceivedAt: number;
  leaseEndsAt: number | undefined;
  readonly expiresAt: number;
  readonly delayedTo: number;
  readonly reRoutedFrom: string;
  readonly maxReceiveCount: number;
  readonly message: StoredMessage;

  constructor(r: ByteReader, { names, translators }: Reading) {
    const flags = r.u8();
    const hasExtras = (flags & EXTRAS) !== 0;
    this.channel = names.read(r) as ChannelName;
    this.sequence = readNumber(r);
    this.attempt = readNumber(r);
    this.enqueuedAt = readNumber(r);
    this.receiveCount = readNumber(r);
    this.redelivered = (flags & REDELIVERED) !== 0;
    this.firstReceivedAt = readNumber(r);
    this.leaseEndsAt = (flags & LEASED) === 0 ? undefined : readNumber(r);
    this.expiresAt = hasExtras ? readNumber(r) : 0;
    this.delayedTo = hasExtras ? readNumber(r) : 0;
    this.reRoutedFrom = hasExtras ? names.read(r) : '';
    this.maxReceiveCount = hasExtras ? readNumber(r) : 0;
    this.message = new MessageView(r.block(), translators);
  }
}

export function readDeliveries(r: ByteReader, reading: Reading): RemoteDelivery[] {
  const deliveries: RemoteDelivery[] = [];
  for (let left = r.varint(); left > 0; left--) deliveries.push(new RemoteDelivery(r, reading));
  return deliveries;
}

export function writePeeked(w: ByteWriter, messages: readonly PeekedMessage[], names: NamesOut): void {
  w.varint(messages.length);
  for (const peeked of messages) {
    names.write(w, peeked.channel);
    writeNumber(w, peeked.sequence);
    writeNumber(w, peeked.enqueuedAt);
    writeNumber(w, peeked.receiveCount);
    writeNumber(w, peeked.expiresAt);
    writeNumber(w, peeked.delayedTo);
    names.write(w, peeked.reRoutedFrom);
    writeNumber(w, peeked.maxReceiveCount);
    w.block(viewOf(peeked.message).payload);
  }
}

export function readPeeked(r: ByteReader, { names, translators }: Reading): PeekedMessage[] {
  return Array.from({ length: r.varint() }, () => ({
    channel: names.read(r) as ChannelName,
    sequence: readNumber(r),
    enqueuedAt: readNumber(r),
    receiveCount: readNumber(r),
    expiresAt: readNumber(r),
    delayedTo: readNumber(r),
    reRoutedFrom: names.read(r),
    maxReceiveCount: readNumber(r),
    message: new MessageView(r.block(), translators),
  }));
}

export function writeEvents(w: ByteWriter, events: readonly LogEvent[], names: NamesOut): void {
  w.varint(events.length);
  for (const event of events) {
    names.write(w, event.channel);
    writeNumber(w, event.sequence);
    writeNumber(w, event.storedAt);
    w.block(viewOf(event.message).payload);
  }
}

export function readEvents(r: ByteReader, { names, translators }: Reading): LogEvent[] {
  const events: LogEvent[] = [];
  for (let left = r.varint(); left > 0; left--) {
    events.push({
      channel: names.read(r) as ChannelName,
      sequence: readNumber(r),
      storedAt: readNumber(r),
      message: new MessageView(r.block(), translators),
    });
  }
  return events;
}
