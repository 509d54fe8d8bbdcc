import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { MessageView } from '../../core/message-codec.ts';
import { sharesContent, type OutgoingMessage } from '../../core/message.ts';
import type { Delivery, SettleRequest } from '../../core/queue-types.ts';
import { readDeliveries, writeDeliveries } from './answer-codec.ts';
import { readMessages, writeMessages } from './outgoing-codec.ts';
import { readSettle, writeSettle } from './request-codec.ts';
import { NamesIn, NamesOut, readOptionalNumber, readValue, writeNumber, writeValue } from './values.ts';
import { LEASE_END_CAUSES } from '../../core/lease-ends.ts';

function trip<T>(
  write: (w: ByteWriter, names: NamesOut) => void,
  read: (r: ByteReader, names: NamesIn) => T,
): T {
  const w = new ByteWriter();
  write(w, new NamesOut());
  const r = new ByteReader(Uint8Array.from(w.buffer.subarray(0, w.length)));
  const value = read(r, new NamesIn());
  expect(r.done).toBe(true);
  return value;
}

const tripOf = (messages: readonly OutgoingMessage[]): OutgoingMessage[] =>
  trip((w, names) => writeMessages(w, names, messages), readMessages);

const some = { requiredKeys: [], noNullPrototype: true };
const plain = { noNullPrototype: true };
const number = fc.oneof(
  fc.nat(),
  fc.maxSafeInteger(),
  fc.double(),
  fc.constantFrom(0, -0, Infinity, 2 ** 53),
);
const text = fc.string({ unit: 'binary' });
const channel = fc.oneof(fc.constantFrom('a', 'b'), text).map((name) => name as ChannelName);
const message = fc
  .tuple(
    fc.record({ channel, body: fc.uint8Array() }),
    fc.record(
      {
        id: text,
        clientId: text,
        metadata: text,
        tags: fc.array(fc.tuple(text, text)).map((pairs) => new Map(pairs)),
        policy: fc.record(
          { delayMs: number, expirationMs: number, maxReceiveCount: number, maxReceiveQueue: channel },
          some,
        ),
        origin: fc.record({ protocol: text, bytes: fc.uint8Array() }, plain),
        priority: number,
        transient: fc.boolean(),
        dedupId: text,
      },
      some,
    ),
  )
  .map(([needed, rest]): OutgoingMessage => ({ ...needed, ...rest }));
const tokens = fc.array(fc.record({ channel, sequence: number, attempt: number }, plain));

describe("the link's codecs decode what they encoded", () => {
  it('numbers and plain values', async () => {
    await fc.assert(
      fc.property(fc.option(number, { nil: undefined }), (value) => {
        expect(trip((w) => writeNumber(w, value), readOptionalNumber)).toBe(value);
      }),
    );
    await fc.assert(
      fc.property(fc.anything(), (value) => {
        expect(trip((w) => writeValue(w, value), readValue)).toEqual(value);
      }),
    );
    const odd = { none: undefined, all: [Infinity, -1.5] };
    expect(trip((w) => writeValue(w, odd), readValue)).toStrictEqual(odd);
  });

  it('names, including long ones and more than the table holds', () => {
    const list = Array.from({ length: 30_000 }, (_, i) =>
      i % 1000 === 0 ? 'x'.repeat(2000) : `n${(i >> 1) % 5000}`,
    );
    const read = trip(
      (w, names) => list.forEach((name) => names.write(w, name)),
      (r, names) => list.map(() => names.read(r)),
    );
    expect(read).toEqual(list);
  });

  it('messages', async () => {
    await fc.assert(
      fc.property(fc.array(message), (messages) => {
        expect(tripOf(messages)).toEqual(messages);
      }),
    );
  });

  it('copies, with or without their original in the batch', async () => {
    const picks = fc.array(fc.record({ of: fc.nat(2), isCopy: fc.boolean(), channel }));
    await fc.assert(
      fc.property(fc.tuple(message, message, message), picks, (originals, batch) => {
        const messages = batch.map(({ of, isCopy, channel }) => {
          const original = originals[of] as OutgoingMessage;
          return isCopy ? { ...original, channel, copyOf: original } : original;
        });
        // An object that appears twice in a batch is decoded as two separate messages.
        const once = [...new Set(messages)];
        const sharing = (list: OutgoingMessage[]): boolean[] =>
          list.map((m, i) => sharesContent(m, list[i - 1]));
        const read = tripOf(once);
        expect(read).toEqual(once);
        for (const [i, shares] of sharing(once).entries()) expect(sharing(read)[i]).toBe(shares);
      }),
    );
  });

  it('without repeating the body of a copy or the channel of a message', () => {
    const first = { channel: 'a-long-name'.repeat(10) as ChannelName, body: new Uint8Array(1000) };
    const w = new ByteWriter();
    writeMessages(w, new NamesOut(), [
      first,
      ...Array.from({ length: 50 }, () => ({ ...first, copyOf: first })),
    ]);
    expect(w.length).toBeLessThan(1500);
  });

  it('settlements', async () => {
    const settlement = fc.oneof(
      fc.constantFrom({ kind: 'ack' } as const, { kind: 'reject' } as const),
      fc
        .tuple(fc.constantFrom(...LEASE_END_CAUSES), fc.record({ delayMs: number }, some))
        .map(
          ([cause, how]) => ({ kind: 'nack', to: 'tail', cause, counting: 'only-failures', ...how }) as const,
        ),
      number.map((leaseMs) => ({ kind: 'extend', leaseMs }) as const),
      channel.map((to) => ({ kind: 'move', channel: to }) as const),
    );
    const requests = fc.record({ tokens, settlement, durable: fc.boolean(), late: fc.boolean() });
    await fc.assert(
      fc.property(requests, (request: SettleRequest) => {
        expect(trip((w, names) => writeSettle(w, names, request), readSettle)).toEqual(request);
      }),
    );
  });

  it('deliveries', async () => {
    const translators = new Map();
    const rare = fc.oneof(fc.constant(0), fc.integer({ min: 1 }));
    const delivery = fc.record<Delivery>({
      channel,
      sequence: number,
      attempt: number,
      enqueuedAt: number,
      receiveCount: number,
      redelivered: fc.boolean(),
      firstReceivedAt: number,
      expiresAt: rare,
      delayedTo: rare,
      reRoutedFrom: fc.constantFrom('', 'a'),
      maxReceiveCount: rare,
      leaseEndsAt: fc.option(number, { nil: undefined }),
      message: fc.uint8Array().map((payload) => new MessageView(payload, translators)),
    });
    await fc.assert(
      fc.property(fc.array(delivery), (deliveries) => {
        const read = trip(
          (w, names) => writeDeliveries(w, deliveries, names),
          (r, names) => readDeliveries(r, { names, translators }),
        );
        expect(read).toEqual(deliveries);
      }),
    );
  });
});
