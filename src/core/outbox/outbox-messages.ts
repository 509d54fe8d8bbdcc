import { ByteReader, ByteWriter } from '../../base/bytes.ts';
import { BrokerError } from '../errors.ts';
import type { Address, Handling } from '../queue/enqueue/outbox-port.ts';

/*
 * A batch of outbox messages: format (u8), source partition and count (varints), then each message's number
 * and time (u64), envelope (JSON text) and content (0 and a block, or 1 + the index of an earlier equal one).
 */
const FORMAT = 1;
const OUTBOX_MESSAGE_BYTES = 40;

/** An outbox message's address and options. The outbox stores it in the message's `reRoutedFrom` field. */
export type Envelope = Omit<Address, 'outbox'> &
  Handling & {
    /**
     * The state of the message's sender. It is sent but never stored. Absent: the sender has been told that the message is
     * accepted. `waits`: the message is refused if its queue is full or deleted. `has-room`: it is refused only if the queue
     * is deleted. `refused`: the sender has been refused.
     */
    readonly sender?: 'waits' | 'has-room' | 'refused' | undefined;
  };

export interface OutboxMessage {
  /** Its sequence number in the outbox. Numbers increase, but may have gaps. */
  readonly number: number;
  /** Unix ms when it would have entered its channel. */
  readonly at: number;
  /** The envelope as `sealed` serializes it. */
  readonly envelope: string;
  /** The message in its stored encoding. Outbox messages with shared content have the same object. */
  readonly content: Uint8Array;
}

export interface Batch {
  readonly source: number;
  readonly outboxMessages: readonly OutboxMessage[];
}

export function sealed({ to, toLog, incarnation, createMissing }: Address, handling: Handling): string {
  const { priority, policy, dedupId, expiresAt, reRoutedFrom, deliveries, refusable, provenance } = handling;
  const envelope: Envelope = {
    to,
    toLog,
    incarnation,
    createMissing,
    priority,
    policy,
    dedupId,
    expiresAt: expiresAt === 0 ? undefined : expiresAt,
    reRoutedFrom,
    deliveries: deliveries === 0 ? undefined : deliveries,
    enqueuedAt: handling.enqueuedAt,
    firstReceivedAt: handling.firstReceivedAt,
    refusable,
    provenance,
    routing: handling.routing,
  };
  return JSON.stringify(envelope);
}

/** How `sealed` begins the envelopes for a channel, so that a search need not parse them. */
export function envelopeStart(to: Address['to']): string {
  return JSON.stringify({ to }).slice(0, -1);
}

export function unsealed(envelope: string): Envelope {
  return JSON.parse(envelope) as Envelope;
}

export function encodeBatch({ source, outboxMessages }: Batch): Uint8Array {
  const first = new Map<Uint8Array, number>();
  let bytes = OUTBOX_MESSAGE_BYTES;
  outboxMessages.forEach(({ envelope, content }, i) => {
    bytes += OUTBOX_MESSAGE_BYTES + envelope.length;
    if (first.has(content)) return;
    first.set(content, i);
    bytes += content.length;
  });
  const w = new ByteWriter(bytes);
  w.u8(FORMAT);
  w.varint(source);
  w.varint(outboxMessages.length);
  outboxMessages.forEach(({ number, at, envelope, content }, i) => {
    w.u64(number);
    w.u64(at);
    w.text(envelope);
    const place = first.get(content) ?? i;
    w.varint(place === i ? 0 : place + 1);
    if (place === i) w.block(content);
  });
  return w.buffer.subarray(0, w.length);
}

/** Contents are views of `bytes`. Throws `invalid-argument` if the batch is malformed. */
export function decodeBatch(bytes: Uint8Array): Batch {
  try {
    const r = new ByteReader(bytes);
    if (r.u8() !== FORMAT) throw new RangeError('Unknown format of an outbox batch');
    const source = r.varint();
    const outboxMessages: OutboxMessage[] = [];
    for (let left = r.varint(); left > 0; left--) {
      const head = { number: r.u64(), at: r.u64(), envelope: r.text() };
      const same = r.varint();
      const content = same === 0 ? r.block() : outboxMessages[same - 1]?.content;
      if (content === undefined)
        throw new RangeError('An outbox message refers to the content of a later message');
      outboxMessages.push({ ...head, content });
    }
    return { source, outboxMessages };
  } catch (caught) {
    throw new BrokerError('invalid-argument', 'Malformed batch of outbox messages', { cause: caught });
  }
}
