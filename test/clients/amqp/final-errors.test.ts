import { connect } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { amqpErrorOf } from '../../../src/connectors/amqp/amqp10/errors.ts';
import { QueueChannelMapping } from '../../../src/connectors/amqp/mapping/queue-channel.ts';
import type { ReplyError } from '../../../src/connectors/amqp/wire/reply.ts';
import { startServer } from '../../support/broker/server.ts';
import { RawMqtt } from '../../support/protocol-helpers/mqtt-wire.ts';

async function start() {
  const connectors = {
    amqp: { maxMessageSize: 2 ** 28 },
    mqtt: { capabilities: { maxPacketSizeBytes: 1024 } },
  };
  const server = await startServer({ connectors: ['amqp', 'mqtt'], alone: true, config: { connectors } });
  onTestFinished(() => server.stop(0));
  return server;
}

describe('a request that can never succeed', () => {
  it('closes the AMQP channel with 406, where a nack would be retried', async () => {
    const connection = await connect(`amqp://127.0.0.1:${(await start()).address('amqp').port}`);
    onTestFinished(() => connection.close());
    const channel = await connection.createChannel();
    await channel.assertQueue('large');
    const failure = new Promise((resolve) => channel.once('error', resolve));
    channel.sendToQueue('large', Buffer.alloc(2 ** 27));
    expect(await failure).toMatchObject({
      code: 406,
      message: expect.stringContaining("the store's max size"),
    });
  });

  it('is no internal error in AMQP 1.0', () => {
    const mapping = new QueueChannelMapping({ defaultVhost: 'default', strict: true });
    expect.assertions(1);
    try {
      mapping.vhostSegment('two words');
    } catch (error) {
      expect(amqpErrorOf(error as ReplyError).condition).toBe('amqp:not-allowed');
    }
  });

  it('gets a CONNACK in MQTT 3.1.1', async () => {
    const will = { topic: 'gone', payload: Buffer.alloc(2000) };
    const { connack } = await RawMqtt.open((await start()).address('mqtt').port, {
      protocolVersion: 4,
      will,
    });
    expect(connack).toMatchObject({ returnCode: 5 });
  });
});
