import { amqp } from '../../support/uniform-clients/amqp.ts';
import { exchangeOf, throughExchange } from '../../support/uniform-clients/rabbitmq.ts';
import { using } from './client.ts';
import type { Driver } from './driver.ts';
import { answerTo, LARGE_BYTES } from './raw.ts';

/** Publishes to a headers exchange, and gets from a queue that is bound to it. */
export const amqpDriver: Driver = {
  ...using(throughExchange(amqp)),
  name: 'AMQP',
  connector: 'amqp',
  kind: 'amqp-queue',
  type: 'AMQP queue',
  entryOf: (name) => `amqp.default.${exchangeOf(name)}`,
  declare: (name) => {
    const exchanges = [{ name: exchangeOf(name), type: 'headers' }];
    const bindings = [{ source: exchangeOf(name), destination: name }];
    return { connectors: { amqp: { queues: [name], exchanges, bindings } } };
  },
  errors: {
    unauthenticated: /403 \(ACCESS-REFUSED\).*login/i,
    forbidden: /403 \(ACCESS-REFUSED\)/,
    unavailable: /message nacked|506/,
    tooLarge: /406 .*\b4096\b/,
  },
  tooLarge: { bytes: 4097, settings: { CONNECTORS_AMQP_MAX_MESSAGE_SIZE: '4096' } },
  largeRequest: {
    begin(port) {
      const frameHead = Buffer.from([1, 0, 0, 0, 0, 0, 0]);
      frameHead.writeUInt32BE(LARGE_BYTES, 3);
      return answerTo(port, Buffer.concat([Buffer.from('AMQP\0\0\x09\x01'), frameHead]), /FRAME_ERROR/);
    },
    refusal: /FRAME_ERROR/,
  },
  nesting: {
    async send(portOf, depth) {
      const client = await amqp.connect({ port: portOf });
      const closed = new Promise((_, reject) => client.connection.once('error', reject));
      // A message's headers would not do: they are stored without being decoded.
      const table = Array.from({ length: depth }).reduce<object>((inner) => ({ a: inner }), {});
      // The library gives the broker's reason to the connection, and only "closed" to the call.
      await Promise.race([closed, client.channel.assertQueue('nested', { arguments: table })]).finally(() =>
        client.close(),
      );
    },
    refusal: /nest|deep/i,
  },
  greeting: 'AMQP\x00\x00\x09\x01',
  connectionsVariable: 'CONNECTORS_AMQP_MAX_CONNECTIONS',
  addressVariable: 'AMQP_URL',
  leaseMs: { exception: 'A delivery stays with its channel until that closes.' },
  tagOf: { exception: "Headers have types, so they become the native API's metadata instead of tags." },
  unmatchedEvent: 'dropped',
};
