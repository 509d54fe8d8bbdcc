import { encodeMessage, type MessageParts } from '../../../../src/transport/amqp10/message/build.ts';
import { splitMessage } from '../../../../src/transport/amqp10/message/sections.ts';
import { NULL, of } from '../../../../src/transport/amqp10/types/value.ts';
import { data } from '../../../support/protocol-helpers/amqp10-links.ts';
import type { Probes } from './probe.ts';

const UUID = '01234567-89ab-cdef-0123-456789abcdef';

const MESSAGES: Readonly<Record<string, MessageParts>> = {
  everything: {
    header: { durable: true, priority: 7, ttlMs: 600_000 },
    deliveryAnnotations: { 'x-hop': of.int(1) },
    messageAnnotations: {
      'x-own': of.list([of.long(1), of.string('a')]),
      'x-basic-type': of.string('order'),
      'x-opt-jms-msg-type': of.byte(3),
    },
    properties: {
      messageId: of.uuid(UUID),
      userId: Buffer.from('guest'),
      to: 'somewhere',
      subject: 'subject',
      replyTo: '/queues/a%2Fb',
      correlationId: of.ulong(42),
      contentType: 'text/plain',
      contentEncoding: 'identity',
      absoluteExpiryTime: 4_000_000_000_000,
      creationTime: 1_700_000_000_999,
      groupId: 'group',
      groupSequence: 3,
      replyToGroupId: 'other',
    },
    applicationProperties: {
      text: of.string('é'),
      symbol: of.symbol('s'),
      yes: of.boolean(true),
      nothing: NULL,
      byte: of.byte(-1),
      short: of.short(-2),
      int: of.int(-3),
      long: of.long(-4),
      double: of.double(1.5),
      time: of.timestamp(5_000),
      binary: of.binary(Buffer.from('bytes')),
    },
    body: data('body'),
    footer: { 'x-check': of.int(1) },
  },
  'only a body': { body: data('') },
  'several data sections': {
    body: { kind: 'data', data: [Buffer.from('a'), Buffer.alloc(0), Buffer.from('bc')] },
  },
  'a value': { body: { kind: 'value', value: of.stringMap({ a: of.int(1) }) } },
  sequences: { body: { kind: 'sequence', sequences: [[of.int(1)], [of.string('b')]] } },
  'ids that are no short strings': {
    properties: {
      messageId: of.binary(Buffer.from([1, 2])),
      correlationId: of.string('c'.repeat(256)),
      replyTo: 'plain',
    },
    body: data('m'),
  },
};

export const MESSAGE_PROBES: Probes = {
  async 'from AMQP 1.0 to AMQP 1.0'(p) {
    const queue = await p.queue('same');
    const [sender, receiver] = [await p.client.sender(queue), await p.client.receiver(queue)];
    for (const [label, parts] of Object.entries(MESSAGES)) {
      const payload = encodeMessage(parts);
      await sender.send(payload);
      const [message] = await receiver.take(1);
      p.message(label, message);
      p.note('the bare message is unchanged', message?.sections.bare.equals(splitMessage(payload).bare));
    }
    const large = 'large'.repeat(100_000);
    await sender.send(large);
    p.note('a message of several frames is unchanged', (await receiver.take(1))[0]?.text === large);
  },

  async 'from AMQP 1.0 to AMQP 0-9-1'(p) {
    const sender = await p.client.sender(await p.queue('down'));
    const channel = await p.channel();
    for (const [label, parts] of Object.entries(MESSAGES)) {
      await sender.send(parts);
      const message = await channel.get('down', { noAck: true });
      p.note(label, message && { ...message.properties, body: message.content.toString('hex') });
    }
  },

  async 'from AMQP 0-9-1 to AMQP 1.0'(p) {
    const receiver = await p.client.receiver(await p.queue('up'));
    const channel = await p.channel();
    const headers = {
      text: 'a',
      bytes: Buffer.from([0, 1]),
      n: 300,
      table: { a: 1 },
      list: [1],
      'x-own': { a: [true] },
      CC: ['none'],
    };
    const everything = {
      headers,
      persistent: true,
      priority: 2,
      expiration: '600000',
      messageId: `urn:uuid:${UUID}`,
      correlationId: 'c',
      replyTo: 'a/b',
      timestamp: 1_700_000_000,
      type: 'order',
      userId: 'guest',
      appId: 'app',
      contentType: 'text/plain',
      contentEncoding: 'identity',
    };
    channel.sendToQueue('up', Buffer.from('body'), everything);
    channel.sendToQueue('up', Buffer.from('bare'));
    channel.sendToQueue('up', encodeMessage({ body: { kind: 'value', value: of.int(7) } }), {
      type: 'amqp-1.0',
    });
    for (const [index, message] of (await receiver.take(3)).entries()) p.message(String(index), message);
  },

  async 'routing by application properties and x-cc'(p) {
    const [red, copy] = [await p.queue('red'), await p.queue('copy')];
    await p.client.manage('POST', '/bindings', {
      source: of.string('amq.match'),
      destination_queue: of.string('red'),
      binding_key: of.string(''),
      arguments: of.stringMap({ colour: of.string('red') }),
    });
    const sender = await p.client.sender('/exchanges/amq.match');
    for (const colour of ['red', 'blue'])
      await p.attempt(
        colour,
        sender.send({ applicationProperties: { colour: of.string(colour) }, body: data(colour) }),
      );
    await (
      await p.client.sender(red)
    ).send({ messageAnnotations: { 'x-cc': of.list([of.string('copy')]) }, body: data('both') });
    p.texts('red', await (await p.client.receiver(red)).drain());
    p.message('copy', (await (await p.client.receiver(copy)).drain())[0]);
  },

  async 'an expired message keeps its sections'(p) {
    const dead = await p.client.receiver(await p.queue('expired'));
    const queue = await p.queue('expiring', {
      'x-dead-letter-exchange': of.string(''),
      'x-dead-letter-routing-key': of.string('expired'),
    });
    await (await p.client.sender(queue)).send({ ...MESSAGES['everything'], header: { ttlMs: 1 } });
    p.message('dead letter', (await dead.take(1))[0]);
  },
};
