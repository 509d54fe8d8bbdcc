import { describe, expect, it } from 'vitest';
import { ByteWriter } from '../../../base/bytes.ts';
import { SeededIds } from '../../../base/ids.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { encodeMessage as encodeStored, MessageView } from '../../../core/message-codec.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { DeadLetterReason } from '../../../core/queue-types.ts';
import { encodeMessage, type MessageParts } from '../../../transport/amqp10/message/build.ts';
import { readFields, readHeader, readProperties, type Body } from '../../../transport/amqp10/message/read.ts';
import { splitMessage } from '../../../transport/amqp10/message/sections.ts';
import { NULL, of } from '../../../transport/amqp10/types/value.ts';
import { deadLetteredFor, routeDeadLetter } from './dead-letters.ts';
import type { Presentation } from './delivered.ts';
import { ServiceBusMessage } from './message.ts';
import { TRANSLATORS } from './translator.ts';

const ids = new SeededIds(1);
const channel = 'servicebus.q' as ChannelName;
const PLACE: Presentation = {
  sequence: 7,
  enqueuedAt: 1_000,
  expiresAt: 0,
  deliveryCount: 0,
  state: 'active',
};
const DAY_MS = 86_400_000;

const fromParts = (parts: MessageParts) => ServiceBusMessage.fromWire(encodeMessage(parts), ids);

function store(content: Omit<OutgoingMessage, 'channel'>): MessageView {
  const writer = new ByteWriter(64);
  encodeStored(writer, { ...content, channel }, 1, 1);
  return new MessageView(writer.buffer.subarray(0, writer.length), new Map(Object.entries(TRANSLATORS)));
}

const reread = (message: ServiceBusMessage) => ServiceBusMessage.fromStored(store(message.content), channel);
const deliver = (message: ServiceBusMessage, place: Partial<Presentation> = {}) =>
  splitMessage(Buffer.concat(reread(message).encode({ ...PLACE, ...place })));

describe('a Service Bus message', () => {
  it.each<[string, Body | undefined, string | undefined]>([
    ['one data section', { kind: 'data', data: [Buffer.from('abc')] }, 'abc'],
    ['a long data section', { kind: 'data', data: [Buffer.alloc(300, 'x')] }, 'x'.repeat(300)],
    ['an empty data section', { kind: 'data', data: [Buffer.alloc(0)] }, ''],
    ['two data sections', { kind: 'data', data: [Buffer.from('a'), Buffer.from('b')] }, undefined],
    ['a string', { kind: 'value', value: of.string('grüß') }, 'grüß'],
    ['a binary value', { kind: 'value', value: of.binary(Buffer.from('abc')) }, 'abc'],
    ['a null', { kind: 'value', value: NULL }, undefined],
    ['a map', { kind: 'value', value: of.stringMap({ a: of.short(1) }) }, undefined],
    ['sequences', { kind: 'sequence', sequences: [[of.int(1)], [of.symbol('b')]] }, undefined],
    ['no body', undefined, ''],
  ])('keeps %s, its properties and its footer', (_, body, plain) => {
    const parts = {
      deliveryAnnotations: { hop: of.int(1) },
      applicationProperties: { span: of.described('com.microsoft:timespan', of.long(5)), small: of.ubyte(1) },
      body,
      footer: { sum: of.ulong(9) },
    };
    const sent = splitMessage(encodeMessage(parts));
    const received = deliver(fromParts(parts));
    for (const name of ['deliveryAnnotations', 'applicationProperties', 'body', 'footer'] as const)
      expect(received[name]).toEqual(sent[name]);
    if (plain !== undefined) expect(Buffer.from(fromParts(parts).content.body).toString()).toBe(plain);
  });

  it('keeps the type of its id, and gets an id if it has none', () => {
    const numbered = fromParts({ properties: { messageId: of.ulong(5) } });
    expect(numbered.content.id).toBe('5');
    expect(readProperties(deliver(numbered).properties).messageId).toEqual(of.ulong(5));
    const unnamed = fromParts({});
    expect(unnamed.system.messageId).toMatch(/^[\da-f]{32}$/);
    expect(readProperties(deliver(unnamed).properties).messageId).toEqual(of.string(unnamed.messageId));
  });

  it('refuses sections that a receiver could not read', () => {
    for (const hex of ['005377a101ff', '005377c00205ff', '005374c10301a100', '005378c10301a100'])
      expect(() => ServiceBusMessage.fromWire(Buffer.from(hex, 'hex'), ids), hex).toThrow();
  });

  it('changes and removes properties, and leaves the original alone', () => {
    const first = ServiceBusMessage.fromFields(
      {
        body: Buffer.from('x'),
        system: { label: 'a', to: 'b', scheduledAt: 5 },
        applicationProperties: [['old', of.int(1)]],
      },
      ids,
    );
    const second = reread(
      first.with({
        system: { label: undefined, messageId: 'm', partitionKey: 'p', timeToLiveMs: 90 * DAY_MS },
        applicationProperties: [
          ['old', undefined],
          ['new', of.long(2)],
        ],
        facts: { hops: 2, destination: 'Other' },
      }),
    );
    expect(second.system).toEqual({
      to: 'b',
      scheduledAt: 5,
      messageId: 'm',
      partitionKey: 'p',
      timeToLiveMs: 90 * DAY_MS,
    });
    expect([...second.applicationProperties]).toEqual([['new', of.long(2)]]);
    expect(second.facts).toEqual({ hops: 2, destination: 'Other' });
    expect([first.system.label, first.applicationProperties.size]).toEqual(['a', 1]);
  });

  it('shows the effective time to live in the header and in the properties', () => {
    const limited = deliver(fromParts({ header: { ttlMs: 9_000 } }), { expiresAt: 3_000, deliveryCount: 2 });
    expect(readHeader(limited.header)).toEqual({ ttlMs: 2_000, deliveryCount: 2 });
    expect(readProperties(limited.properties)).toMatchObject({
      creationTime: 1_000,
      absoluteExpiryTime: 3_000,
    });
    const unlimited = Buffer.concat(fromParts({}).encode(PLACE));
    expect(readHeader(splitMessage(unlimited).header).ttlMs).toBeUndefined();
    expect(readProperties(splitMessage(unlimited).properties).absoluteExpiryTime).toBeUndefined();
    expect(ServiceBusMessage.fromWire(unlimited, ids).system.timeToLiveMs).toBeUndefined();
  });

  it("replaces the broker's annotations in a message that is sent again", () => {
    const messageAnnotations = {
      'x-opt-sequence-number': of.long(1),
      'x-opt-locked-until': of.timestamp(1),
      'x-opt-message-state': of.int(1),
      'x-opt-enqueue-sequence-number': of.long(1),
      own: of.int(1),
    };
    const annotations = readFields(deliver(fromParts({ messageAnnotations })).messageAnnotations);
    expect(annotations.get('x-opt-sequence-number')).toEqual(of.long(7));
    expect([...annotations.keys()].sort()).toEqual(['own', 'x-opt-enqueued-time', 'x-opt-sequence-number']);
  });

  it('is readable by other protocols, and reads theirs', () => {
    const applicationProperties = {
      n: of.long(3),
      at: of.timestamp(0),
      list: of.list([of.int(1), of.string('a')]),
    };
    expect(Object.fromEntries(store(fromParts({ applicationProperties }).content).tags)).toEqual({
      n: '3',
      at: '1970-01-01T00:00:00Z',
      list: '[1,"a"]',
    });
    const foreign = store({ id: 'f', body: Buffer.from('x'), tags: new Map([['k', 'v']]) });
    const message = ServiceBusMessage.fromStored(foreign, `${channel}/$session/s`);
    expect(message.system).toEqual({ messageId: 'f', sessionId: 's' });
    expect(message.applicationProperties.get('k')).toEqual(of.string('v'));
  });

  it.each<[DeadLetterReason, string, number]>([
    ['max-receives', 'MaxDeliveryCountExceeded', 3],
    ['expired', 'TTLExpiredException', 3],
    ['rejected', 'Mine', 2],
  ])('is dead-lettered as %s with the reason %s', (reason, shown, deliveries) => {
    const { content } = fromParts({}).with(deadLetteredFor('Mine', 'Why'));
    const letter = { message: store(content), channel, reason, receiveCount: 3, reRoutedFrom: '', now: 0 };
    const [copy] = routeDeadLetter('q', letter);
    const origin = { protocol: copy!.originProtocol!, bytes: copy!.originBytes! };
    const dead = ServiceBusMessage.fromStored(store({ ...content, origin }), copy!.channel);
    expect(copy!.channel).toBe('servicebus.q/$deadletterqueue');
    expect(dead.applicationProperties.get('DeadLetterReason')).toEqual(of.string(shown));
    expect(dead.facts.deliveries).toBe(deliveries);
  });
});
